#pragma once

#include <string>

#include "conclave/client.hpp"

namespace conclave {

/// Reads the endpoints, the TLS files and the login from a connection file, such as `conclavectl setup` writes. The other options
/// have their defaults.
///
///     auto options = conclave::read_connection_file("/etc/shop/connection.toml");
///     if (!options) return options.error();
///     auto client = conclave::Client::open(*options);
///
/// The file has lines of `NAME = "VALUE"`, with the names endpoints (required; with commas between), cacert, cert, key,
/// server-name, user and password-file. A relative path starts at the file's directory. Errors: io_error; invalid_argument, with
/// the line and the cause.
[[nodiscard]] Result<ClientOptions> read_connection_file(const std::string& path);

/// Fills in from a connection file what `options` leaves empty. The file's login counts only if they have no user, password or
/// certificate. Errors: as above.
[[nodiscard]] Result<void> complete_from_connection_file(ClientOptions& options, const std::string& path);

}  // namespace conclave
