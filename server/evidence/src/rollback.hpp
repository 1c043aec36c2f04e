#pragma once

#include <span>
#include "conclave/evidence/own_view.hpp"

/// Raft assumes that a disk keeps what it has flushed. These are the signs that disks were put back to an earlier time.
namespace conclave::evidence {

[[nodiscard]] bool is_only_voter(const OwnView& own);

/// Whether the peer leads the timeline of which this member is the only voter. That voter has made every change of the membership,
/// so it cannot merely lag behind one.
[[nodiscard]] bool shows_rollback(const OwnView& own, const PeerAnswer& answer);

/// Whether a quorum of its voters is there, and no voter that is there has a leader or a log that reaches `known_commit`.
[[nodiscard]] bool is_quorum_behind(const OwnView& own, std::span<const PeerAnswer> answers, Index known_commit);

}  // namespace conclave::evidence
