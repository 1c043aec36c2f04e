#pragma once

#include <string_view>

namespace conclave::http {

/// A host to listen on that begins with this names a Unix socket, whose path follows; the port is ignored. A socket that nobody
/// listens on any more is replaced.
inline constexpr std::string_view unix_prefix = "unix:";

}  // namespace conclave::http
