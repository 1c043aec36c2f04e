#pragma once

#include <optional>

#include "conclave/base/ids.hpp"

/// Raft assumes that a member keeps what it has acknowledged. A disk that was rolled back breaks that assumption, and the leader
/// that got the acknowledgements exposes it (docs/decisions/0231-members-that-lack-their-state.md).
namespace conclave::raft {

class Core;

/// The member lacks entries that it had acknowledged. Until its process ends it does not vote, campaign, append or confirm a
/// leader.
struct LogLoss {
  Index acknowledged;  ///< the leader had its acknowledgement at least up to here
  Index last;          ///< the end of its log
  /// A leader has kept its quorum without this member since then, so the cluster can replace it and does not need its data.
  bool replaceable = false;
  bool operator==(const LogLoss&) const = default;
};

[[nodiscard]] std::optional<LogLoss> log_loss(const Core& core);

}  // namespace conclave::raft
