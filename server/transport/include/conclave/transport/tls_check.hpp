#pragma once

#include "conclave/base/result.hpp"
#include "conclave/transport/config.hpp"

namespace conclave::transport {

/// Makes a handshake of this member with itself, in memory, to find out whether peers with the same CA file would accept its
/// certificates in both directions. Errors: io_error for a file; unsupported if no peer could accept them; unauthenticated if that
/// depends on the peer's files, the time or the member's address.
[[nodiscard]] Result<void> check_peer_certificates(const Config& config);

}  // namespace conclave::transport
