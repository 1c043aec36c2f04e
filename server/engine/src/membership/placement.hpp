#pragma once

#include <cstddef>
#include <string>
#include <tuple>

#include "conclave/engine/next_step.hpp"

/// Which members should vote and which should lead, by their zones and declared roles.
namespace conclave::engine {

/// A member that lacks no more entries than this can vote or lead: under load some are always on their way.
inline constexpr std::uint64_t behind_max = 1000;

[[nodiscard]] inline bool is_caught_up(const MemberSeen& member) {
  return member.answers && !member.unconfirmed && member.behind <= behind_max;
}
/// Whether `member` is a learner whose role allows it to vote.
[[nodiscard]] bool may_be_promoted(const ClusterSeen& seen, const MemberSeen& member);
/// The number of voters in the zone of `member`, not counting `member` and `leaving`. Zero if the zone is unknown.
[[nodiscard]] std::size_t zone_mates(const ClusterSeen& seen, const MemberSeen& member, MemberId leaving = {});

/// How unfit a voter is to lead: it must not vote, it never leads, it is outside the leader's zone. Less is better.
using LeaderRank = std::tuple<bool, bool, bool>;
[[nodiscard]] LeaderRank leader_rank(const raft::ClusterSettings& wanted, const std::string& name, bool never_leads,
                                     const std::string& zone);

/// Takes `voter` out of the way of a change: if it leads, this is the hand-over that must come first; otherwise it is `change`.
[[nodiscard]] NextStep unless_leading(const ClusterSeen& seen, const MemberSeen& voter, NextStep change);
/// Exchanges a voter for a learner if that gives a better set of voters: first fewer that must not vote, then a better spread over
/// the zones, then fewer spares. Each exchange is a strict improvement, so they come to an end.
[[nodiscard]] NextStep better_voters(const ClusterSeen& seen);
/// Hands over to a voter with a better rank.
[[nodiscard]] NextStep better_leader(const ClusterSeen& seen);

}  // namespace conclave::engine
