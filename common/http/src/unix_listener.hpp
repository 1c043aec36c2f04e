#pragma once

#include <string>

#include "conclave/base/result.hpp"

namespace conclave::http {

/// Gives the descriptor of a listening socket. Errors: io_error.
[[nodiscard]] Result<int> listen_on_unix_socket(const std::string& path);
/// Asio's TCP sockets can carry such a descriptor, but must not be asked for its addresses.
[[nodiscard]] bool is_unix_socket(int descriptor);

}  // namespace conclave::http
