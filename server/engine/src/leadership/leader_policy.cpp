#include "leader_policy.hpp"

#include <algorithm>
#include <tuple>

#include "conclave/base/assert.hpp"
#include "conclave/engine/declaration.hpp"
#include "membership/placement.hpp"

namespace conclave::engine {
namespace {

/// A transfer that fails holds writes up for one election timeout. A member in trouble tries again as soon as that is over. Every
/// other change waits for this many, so that most of the time is left for writes.
constexpr int retry_timeouts = 10;

/// How little the operator wants a voter to lead: it must not vote, it never leads, it is outside the leader's zone. Less is
/// better.
std::tuple<bool, bool, bool> rank_of(const ClusterSeen& cluster, const MemberSeen& member) {
  const raft::ClusterSettings& wanted = cluster.wanted;
  return {must_not_vote(wanted, member.name), member.never_leads, !wanted.leader_zone.empty() && member.zone != wanted.leader_zone};
}

/// Why this leader cannot go on, whoever succeeds it; null if it can.
const char* why_leader_must_go(const LeaderFacts& facts) {
  if (facts.health.shutting_down) return "this member is shutting down";
  if (facts.health.disk_space.low) return "disk space is low";
  if (facts.health.needs_rejoin) return "the database is damaged";
  // Members that share a disk stall together, and do not recover at the same moment, so the successor must have been ahead for a
  // while. An election needs the disks of a quorum, and only a commit proves that they work without this one. Until then this
  // leader at least keeps the leases.
  const bool stalls_alone = facts.all_committed && facts.others_ahead_for >= facts.election_timeout * 2 / 5;
  return stalls_alone && facts.health.disk_stalled && facts.health.disk_too_far_behind ? "a write of the log is taking too long"
                                                                                       : nullptr;
}

/// A flood would follow the leadership. A stalled commit may be waiting for the disks that an election needs too; a lossy link
/// also stalls commits, but lets some through.
bool is_slow_alone(const LeaderFacts& facts) {
  return facts.is_reported_slow && !facts.was_flooded && !facts.health.commit_stalled;
}

/// The operator's wishes. These are only improvements, so they wait for a successor that has caught up, and for the membership.
LeaderDecision decide_placement(const LeaderFacts& facts, const MemberSeen& leader) {
  const ClusterSeen& cluster = facts.cluster;
  // From the same facts as the rest. With an older step, a new leader could hand back to the voter that it is about to demote.
  const NextStep step = next_step(cluster);
  if (const auto* const wanted = std::get_if<HandOver>(&step.change)) return Transfer{wanted->to, step.text};
  const auto [forbidden, never_leads, elsewhere] = rank_of(cluster, leader);
  if (!forbidden && !never_leads && !elsewhere) return Stay{};
  if (cluster.changing || !std::holds_alternative<std::monostate>(step.change)) return Stay{};

  const bool urgent = forbidden || never_leads;
  const std::string why = forbidden     ? leader.name + " is not declared as a voter"
                          : never_leads ? leader.name + " was started with --never-lead"
                                        : "the leader should be in zone " + cluster.wanted.leader_zone;
  const MemberSeen* const successor = best_successor(cluster, urgent ? Duration{} : settle_time);
  if (successor == nullptr || successor->lags || !is_caught_up(*successor) ||
      rank_of(cluster, *successor) >= rank_of(cluster, leader))
    return Stay{why + (urgent ? ", but no other voter can take over" : ", but no voter there is ready to lead")};
  if (!urgent && cluster.leading < settle_time) return Stay{why + "; " + successor->name + " takes over in a few seconds"};
  if (std::string waits = why_new_leader_waits(cluster); !waits.empty()) return Stay{std::move(waits)};
  return Transfer{successor->id, why + "; " + successor->name + " takes over"};
}

LeaderDecision decide_as_leader(const LeaderFacts& facts) {
  const ClusterSeen& cluster = facts.cluster;
  const auto leader = std::ranges::find(cluster.members, cluster.leader, &MemberSeen::id);
  const MemberSeen* const successor = best_successor(cluster);
  if (const char* const why = why_leader_must_go(facts); why != nullptr && successor != nullptr) {
    // A transfer holds writes up until the successor has the whole log, and fails after an election timeout. The number of entries
    // that it lacks does not say how long they take. A member that is shutting down takes no writes anyway.
    if (successor->lags && !facts.health.shutting_down)
      return Stay{std::string(why) + "; " + successor->name + " takes over when it has caught up"};
    if (facts.since_last_attempt < facts.election_timeout) return Stay{};
    return Transfer{successor->id, why, !facts.health.shutting_down};
  }
  if (facts.health.shutting_down || leader == cluster.members.end())
    return Stay{};  // Raft ends a leadership once its removal commits

  // The leadership would come straight back from a member that the operator has ranked lower.
  if (is_slow_alone(facts) && successor != nullptr && !successor->lags &&
      rank_of(cluster, *successor) <= rank_of(cluster, *leader)) {
    if (facts.since_last_attempt < facts.election_timeout) return Stay{};
    return Transfer{successor->id, "the followers reach each other much faster than this member", true};
  }
  LeaderDecision decision = decide_placement(facts, *leader);
  if (auto* const stay = std::get_if<Stay>(&decision)) {
    stay->is_slow = is_slow_alone(facts);
  } else if (facts.since_last_attempt < retry_timeouts * facts.election_timeout) {
    return Stay{std::get<Transfer>(decision).why};
  }
  return decision;
}

/// A leader that responds late cannot hand over in time, while its delayed heartbeats prevent an ordinary election. A leader
/// that commits nothing does not hand over, because it cannot know whether a successor would reach a quorum.
LeaderDecision decide_as_follower(const LeaderFacts& facts) {
  if (!facts.quorum_wants_election || facts.since_last_attempt < retry_timeouts * facts.election_timeout) return Stay{};
  if (facts.health.disk_stalled) return Stay{};  // a vote needs the disk
  if (facts.health.leader_stalled) return Depose{"the leader commits nothing, and a quorum can work without it"};
  return Depose{"the leader responds later than the election timeout, and the others do not"};
}

}  // namespace

LeaderDecision decide_leadership(const LeaderFacts& facts) {
  CONCLAVE_ASSERT(facts.election_timeout > Duration{});
  return facts.leads ? decide_as_leader(facts) : decide_as_follower(facts);
}

const MemberSeen* best_successor(const ClusterSeen& cluster, Duration steady_min) {
  const auto order = [&](const MemberSeen& member) {
    const bool is_spare = declared_as(cluster.wanted, member.name) == Declared::spare;
    return std::tuple(member.lags, !is_caught_up(member), rank_of(cluster, member), is_spare, member.behind);
  };
  const MemberSeen* best = nullptr;
  for (const MemberSeen& member : cluster.members) {
    if (!member.votes || member.id == cluster.leader || !member.answers || member.unfit_to_lead || member.steady < steady_min)
      continue;
    if (best == nullptr || order(member) < order(*best)) best = &member;
  }
  return best;
}

}  // namespace conclave::engine
