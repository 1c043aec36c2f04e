#pragma once

#include <cstddef>
#include <string>

#include "conclave/engine/next_step.hpp"

/// Which members should vote, by their zones and declared roles.
namespace conclave::engine {

/// A member that lacks no more entries than this can vote or lead: under load some are always on their way.
inline constexpr std::uint64_t behind_max = 1000;
/// A change that is only an improvement waits until its members have been steady for this long, so that one which keeps restarting,
/// or has just given up the leadership, does not draw votes and leadership back and forth.
inline constexpr Duration settle_time = seconds(10);

[[nodiscard]] inline bool is_caught_up(const MemberSeen& member) {
  return member.answers && !member.unconfirmed && member.behind <= behind_max;
}
/// Whether `member` is a learner whose role allows it to vote.
[[nodiscard]] bool may_be_promoted(const ClusterSeen& seen, const MemberSeen& member);
/// The number of voters in the zone of `member`, not counting `member` and `leaving`. Zero if the zone is unknown.
[[nodiscard]] std::size_t zone_mates(const ClusterSeen& seen, const MemberSeen& member, MemberId leaving = {});

/// Whatever took the last leader may have taken others too, and their connections stay open for a while. So a new leader changes
/// nothing until it has heard from each member that seems to respond. Returns the text for the operator; empty: it need not wait.
[[nodiscard]] std::string why_new_leader_waits(const ClusterSeen& seen);

/// Takes `voter` out of the way of a change: if it leads, this is the hand-over that must come first; otherwise it is `change`.
[[nodiscard]] NextStep unless_leading(const ClusterSeen& seen, const MemberSeen& voter, NextStep change);
/// Exchanges a voter for a learner if that gives a better set of voters: first fewer that must not vote, then a better spread over
/// the zones, then fewer spares. Each exchange is a strict improvement, so they come to an end.
[[nodiscard]] NextStep better_voters(const ClusterSeen& seen);

}  // namespace conclave::engine
