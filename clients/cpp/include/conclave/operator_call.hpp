#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "conclave/client.hpp"
#include "conclave/protocol/operator.hpp"

/// For conclave's own tools; not installed.
namespace conclave {

/// Sends one request to the member at `endpoint`, which needs neither a quorum nor data for it. Blocks. Errors: not_sent if no
/// connection was made; timeout; connection_lost; and the member's own.
[[nodiscard]] Result<protocol::OperatorReply> call_member(const std::string& endpoint, const std::optional<TlsOptions>& tls,
                                                          const protocol::OperatorRequest& request,
                                                          std::chrono::milliseconds timeout);

}  // namespace conclave
