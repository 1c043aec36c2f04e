#pragma once

#include <chrono>
#include <optional>
#include <string>

namespace conclave::archive {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token;  ///< empty: none
  std::optional<std::chrono::system_clock::time_point> expires;
  bool operator==(const Credentials&) const = default;
};

}  // namespace conclave::archive
