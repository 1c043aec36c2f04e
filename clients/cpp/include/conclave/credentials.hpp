#pragma once

#include <functional>
#include <string>

#include "conclave/base/result.hpp"

/// Authentication for conclave's own tools; not installed. Other programs use the fields of ClientOptions.
namespace conclave {

/// The fields of ClientOptions.
struct Credentials {
  std::string user{};  ///< empty: anonymous, or the certificate's name
  std::string password{};
  std::string password_file{};  ///< holds the password instead
};

/// The password in a file: its only line. Errors: io_error, malformed, invalid_argument; they name the file and never quote its
/// contents.
[[nodiscard]] Result<std::string> read_password(const std::string& path);

/// Returns the password for each login; a password file is read again every time.
[[nodiscard]] std::function<Result<std::string>()> password_source(const Credentials& from);

}  // namespace conclave
