#pragma once

#include <string>
#include <variant>

#include "conclave/engine/next_step.hpp"
#include "health/health.hpp"

/// Who should lead, as a pure function. Raft elects any member whose log is long enough, and keeps it for as long as its heartbeats
/// arrive. That is safe, but such a leader may be slow, short of disk space or in the wrong zone. Every rule that moves the
/// leadership for a reason of that kind is here, and tests/server/engine/leader_policy_test.cpp lists them.
namespace conclave::engine {

/// All that a decision depends on.
struct LeaderFacts {
  bool leads = false;
  Health health{};
  Duration election_timeout{};
  /// Since this member last began a transfer, or else last deposed a leader.
  Duration since_last_attempt = Duration::max();

  // On a leader.
  ClusterSeen cluster{};
  bool is_reported_slow = false;  ///< by followers that are a quorum without this member (LeaderLatency)
  bool was_flooded = false;       ///< it has had a backlog of writes in the last ten election timeouts
  bool all_committed = false;     ///< no entry of its log waits for a quorum
  Duration others_ahead_for{};    ///< how long the best successor has had entries on disk that the own disk has stalled on

  // On a follower.
  bool quorum_wants_election = false;  ///< the other voters that have given up on the leader are a quorum with this one
};

/// `why` is for the log and the operator.
struct Stay {
  std::string why{};     ///< empty: there is no reason for a change
  bool is_slow = false;  ///< the reason is that this leader is slow
};
struct Transfer {
  MemberId to;
  std::string why;
  bool is_trouble = false;  ///< the cause is a fault of this member, not a wish of the operator
};
/// A follower stops listening to its leader, and begins an election.
struct Depose {
  std::string why;
};
using LeaderDecision = std::variant<Stay, Transfer, Depose>;

[[nodiscard]] LeaderDecision decide_leadership(const LeaderFacts& facts);

/// The voter to hand over to, whatever the reason is; null if there is none. It responds, has done so for `steady_min`, and is fit
/// to lead. Among those, one that has caught up comes first, then the best rank, then no spare, and then the longest log.
[[nodiscard]] const MemberSeen* best_successor(const ClusterSeen& cluster, Duration steady_min = {});

}  // namespace conclave::engine
