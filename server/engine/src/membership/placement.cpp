#include "placement.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "conclave/engine/declaration.hpp"
#include "leadership/leader_policy.hpp"
#include "mutants.hpp"
#include "quorum_rule.hpp"

namespace conclave::engine {
namespace {

struct VotersCost {
  std::size_t forbidden = 0;  ///< voters that must not vote
  std::size_t crowding = 0;   ///< over all zones, the voters beyond what the cluster can afford to lose
  std::size_t spares = 0;     ///< declared spares that vote
  auto operator<=>(const VotersCost&) const = default;
};

/// The cost of the voters after `out` has given its vote to `in`.
VotersCost cost_after(const ClusterSeen& seen, MemberId out, MemberId in) {
  VotersCost cost;
  std::map<std::string, std::size_t> by_zone;
  std::size_t voters = 0;
  for (const MemberSeen& member : seen.members) {
    if (member.id != in && (!member.votes || member.id == out)) continue;
    ++voters;
    if (!member.zone.empty() && !mutants::ignore_zones) ++by_zone[member.zone];
    cost.forbidden += must_not_vote(seen.wanted, member.name) ? 1U : 0U;
    cost.spares += declared_as(seen.wanted, member.name) == Declared::spare ? 1U : 0U;
  }
  // One voter in a zone is as spread as can be, however few there are.
  const std::size_t affordable = std::max<std::size_t>(1, (voters - 1) / 2);
  for (const auto& [zone, count] : by_zone) cost.crowding += count - std::min(count, affordable);
  return cost;
}

struct Exchange {
  const MemberSeen* voter;
  const MemberSeen* learner;
  VotersCost cost;
};

/// Whether there is a reason to exchange the two, and no reason to wait.
bool is_due(const ClusterSeen& seen, const Exchange& exchange, const VotersCost& now) {
  const MemberSeen& learner = *exchange.learner;
  if (exchange.cost >= now) return false;
  const bool spreads = exchange.cost.crowding < now.crowding && !learner.zone.empty();
  if (declared_as(seen.wanted, learner.name) == Declared::voter) {
    // Only spreading may take the vote of another declared voter, and an unknown zone is no evidence of that.
    if (declared_as(seen.wanted, exchange.voter->name) == Declared::voter && !spreads) return false;
  } else if (!spreads || (!learner.standby && voters_wanted(seen.wanted) == 0)) {
    return false;
  }
  // While declared voters are still joining, the spread says nothing about the final one.
  const auto voters = static_cast<std::size_t>(std::ranges::count(seen.members, true, &MemberSeen::votes));
  if (learner.standby && voters < seen.wanted.members.size()) return false;
  return exchange.cost.forbidden < now.forbidden || learner.steady >= settle_time;
}

/// The voter that can take over so that the leader may give up its vote; null if there is none. Two voters that both must go would
/// only hand the leadership back and forth.
const MemberSeen* staying_successor(const ClusterSeen& seen) {
  const MemberSeen* const best = best_successor(seen);
  return best != nullptr && is_caught_up(*best) && !must_not_vote(seen.wanted, best->name) ? best : nullptr;
}

}  // namespace

bool may_be_promoted(const ClusterSeen& seen, const MemberSeen& member) {
  if (member.votes) return false;
  if (member.replica && mutants::promote_replica) return true;
  return !member.replica && !must_not_vote(seen.wanted, member.name);
}

std::size_t zone_mates(const ClusterSeen& seen, const MemberSeen& member, MemberId leaving) {
  if (member.zone.empty() || mutants::ignore_zones) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(seen.members, [&](const MemberSeen& other) {
    return other.votes && other.zone == member.zone && other.id != member.id && other.id != leaving;
  }));
}

std::string why_new_leader_waits(const ClusterSeen& seen) {
  const auto unheard =
      std::ranges::find_if(seen.members, [](const MemberSeen& member) { return member.answers && member.unconfirmed; });
  return seen.just_elected && unheard != seen.members.end() ? "the new leader waits to hear from " + unheard->name : std::string();
}

NextStep unless_leading(const ClusterSeen& seen, const MemberSeen& voter, NextStep change) {
  if (voter.id != seen.leader) return change;
  const MemberSeen* const successor = staying_successor(seen);
  if (successor == nullptr)
    return {{}, voter.name + " must give up its vote, and waits for a declared voter that can take over as leader"};
  return {HandOver{successor->id}, voter.name + " must give up its vote, and hands over to " + successor->name};
}

NextStep better_voters(const ClusterSeen& seen) {
  const VotersCost now = cost_after(seen, {}, {});
  const auto order = [&](const Exchange& one) { return std::tuple(one.cost, one.voter->answers, one.voter->id == seen.leader); };
  std::optional<Exchange> best;
  for (const MemberSeen& learner : seen.members) {
    if (!may_be_promoted(seen, learner) || !is_caught_up(learner)) continue;
    for (const MemberSeen& voter : seen.members) {
      if (!voter.votes) continue;
      const Exchange exchange{&voter, &learner, cost_after(seen, voter.id, learner.id)};
      if (is_due(seen, exchange, now) && (!best || order(exchange) < order(*best))) best = exchange;
    }
  }
  if (!best) return {};
  const MemberSeen& voter = *best->voter;
  const MemberSeen& learner = *best->learner;
  // Nobody else can lead until the learner votes beside the leader; that is one voter too many, which the next steps remove.
  if (voter.id == seen.leader && declared_as(seen.wanted, learner.name) == Declared::voter &&
      declared_as(seen.wanted, voter.name) != Declared::voter && staying_successor(seen) == nullptr)
    return {Promote{learner.id}, learner.name + " is promoted to voter, to take over from " + voter.name};
  const bool spreads = best->cost.forbidden == now.forbidden && best->cost.crowding < now.crowding;
  const std::string why = spreads ? "zone " + voter.zone + " has too many voters" : learner.name + " is declared as a voter";
  return unless_leading(seen, voter, {Swap{voter.id, learner.id}, why + "; " + learner.name + " takes the vote of " + voter.name});
}

std::string zone_at_risk(const ClusterSeen& seen) {
  const auto is_up = [](const MemberSeen& member) { return member.silent < down_after; };
  std::map<std::string, std::size_t> up_by_zone;
  for (const MemberSeen& member : seen.members)
    if (member.votes && is_up(member) && !member.zone.empty()) ++up_by_zone[member.zone];
  const auto fullest = std::ranges::max_element(up_by_zone, {}, [](const auto& zone) { return zone.second; });
  if (fullest == up_by_zone.end()) return {};
  const auto survives = [&](const MemberSeen& member) { return is_up(member) && member.zone != fullest->first; };
  return keeps_quorum(seen, MemberId(), survives) ? std::string() : fullest->first;
}

}  // namespace conclave::engine
