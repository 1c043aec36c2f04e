#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "conclave/engine/types.hpp"

namespace conclave::gateway {

/// A call of etcd's API that the engine has refused.
struct RefusedCall {
  /// `write` is every unary call that is neither a read of the state nor a renewal.
  enum class Kind : std::uint8_t { write, read, watch, renewal };

  Kind kind = Kind::write;
  bool is_from_go_client = false;  ///< etcd's own
  bool requires_leader = false;    ///< it has the metadata `hasleader`
};

/// The text that goes with UNAVAILABLE when this member cannot serve a call now, and the call has had no effect. Clients decide by
/// that text whether to go on (the table in docs/use/etcd-api.md). Nothing: api_error() has the answer, the same for every call.
[[nodiscard]] std::optional<std::string> unavailable_text(const RefusedCall& call, const mvcc::Refused& why,
                                                          const engine::ReplyHeader& header);

}  // namespace conclave::gateway
