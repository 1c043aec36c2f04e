#include "zones/goal.hpp"

#include <algorithm>
#include <map>

#include "conclave/raft/membership_change.hpp"

namespace conclave::sim::zones {
namespace {

std::string joined_names(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return "[" + text + "]";
}

/// Every working host that is wanted is a member with its present directory, and its record tells the truth.
std::string wrong_member(const Fleet& fleet, const raft::Membership& now) {
  for (const Host& host : fleet.hosts()) {
    const raft::Member* record = find_member(now, host.node->id());
    const Role role = !now.settings.members.empty() ? declared_role(now.settings, host.name)
                      : host.deployed               ? host.flags
                                                    : Role::none;
    const bool votes = raft::is_voter(now, host.node->id());
    if (role == Role::none && record != nullptr && !votes) return host.name + " is not declared and still a member";
    if ((role == Role::none && !votes) || host.broken) continue;
    const engine::Config& config = host.node->config();
    if (record == nullptr || !host.node->is_up() || record->incarnation != config.incarnation) return host.name + " has not joined";
    if (record->zone != config.zone || record->never_leads != config.never_lead) return host.name + " has an outdated record";
    if (!votes && record->replica != (role == Role::replica)) return host.name + " is not in its role";
  }
  return "";
}

bool may_vote(const raft::Membership& now, const raft::Member& member) {
  if (now.settings.members.empty()) return !member.replica;
  const Role declared = declared_role(now.settings, member.name);
  return declared == Role::voter || declared == Role::spare;
}

/// The members that run and may vote.
std::vector<MemberId> candidates_of(const raft::Membership& now) {
  std::vector<MemberId> candidates;
  for (const raft::Member& member : now.members)
    if (may_vote(now, member) && !member.incarnation.is_zero()) candidates.push_back(member.id);
  return candidates;
}

/// Votes stay with others than the declared voters only while one of those never starts, or to spread the voters.
std::string wrong_voters(const raft::Membership& now) {
  const std::vector<MemberId> candidates = candidates_of(now);
  const std::size_t wanted = now.settings.members.empty() ? now.settings.voters : now.settings.members.size();
  if (now.voters.size() > wanted || now.voters.size() < std::min(wanted, candidates.size())) return "the number of voters is wrong";
  for (const MemberId id : candidates) {
    const raft::Member& learner = *find_member(now, id);
    if (raft::is_voter(now, id) || declared_role(now.settings, learner.name) != Role::voter) continue;
    for (const MemberId other : now.voters) {
      const raft::Member& voter = *find_member(now, other);
      if (declared_role(now.settings, voter.name) == Role::voter) continue;
      const bool spreads = voter.zone != learner.zone && voters_in(now, learner.zone) >= zone_limit(now);
      if (!may_vote(now, voter) || !spreads) return voter.name + " votes in the place of " + learner.name;
    }
  }
  return "";
}

/// The fewest voters that the largest zone can have, if they are chosen among the candidates.
std::size_t best_spread(const raft::Membership& now) {
  std::map<std::string, std::size_t> by_zone;
  for (const MemberId id : candidates_of(now)) ++by_zone[find_member(now, id)->zone];
  for (std::size_t limit = 1; limit < now.voters.size(); ++limit) {
    std::size_t chosen = 0;
    for (const auto& [zone, count] : by_zone) chosen += std::min(count, limit);
    if (chosen >= now.voters.size()) return limit;
  }
  return now.voters.size();
}

/// No exchange is required once the loss of any zone leaves a majority, nor of an even number of voters that cannot get that far.
std::string wrong_spread(const raft::Membership& now) {
  const std::size_t best = best_spread(now);
  if (now.voters.size() % 2 == 0 && best > zone_limit(now)) return "";
  return largest_zone(now, now.voters) > std::max(best, zone_limit(now)) ? "the voters could be spread better" : "";
}

std::string wrong_leader(const raft::Membership& now, const raft::Member& leader) {
  const std::string& zone = now.settings.leader_zone;
  for (const MemberId id : now.voters) {
    const raft::Member& voter = *find_member(now, id);
    if (!may_vote(now, voter)) continue;
    if (!may_vote(now, leader)) return leader.name + " leads although it is not declared as a voter";
    if (voter.never_leads) continue;
    if (leader.never_leads) return leader.name + " must never lead, and " + voter.name + " could";
    if (!zone.empty() && voter.zone == zone && leader.zone != zone) return "the leader is not in the leader zone";
  }
  return "";
}

}  // namespace

std::size_t largest_zone(const raft::Membership& membership, const std::vector<MemberId>& members) {
  std::map<std::string, std::size_t> counts;
  std::size_t largest = 0;
  for (const MemberId id : members) largest = std::max(largest, ++counts[find_member(membership, id)->zone]);
  return largest;
}

std::size_t voters_in(const raft::Membership& membership, const std::string& zone) {
  const auto is_there = [&](MemberId id) { return find_member(membership, id)->zone == zone; };
  return static_cast<std::size_t>(std::ranges::count_if(membership.voters, is_there));
}

std::size_t zone_limit(const raft::Membership& membership) { return std::max<std::size_t>(1, (membership.voters.size() - 1) / 2); }

std::string describe_roles(const raft::Membership& membership) {
  std::string text;
  for (const raft::Member& member : membership.members) {
    text += member.name + "(" + (raft::is_voter(membership, member.id) ? "voter" : "learner") + (member.standby ? " standby" : "") +
            (member.replica ? " replica" : "") + (member.never_leads ? " never-leads " : " ") + member.zone + ") ";
  }
  const raft::ClusterSettings& settings = membership.settings;
  return text + "with voters=" + std::to_string(settings.voters) + " members=" + joined_names(settings.members) +
         " spares=" + joined_names(settings.spare_members) + " replicas=" + joined_names(settings.replica_members) +
         " leader-zone=" + settings.leader_zone;
}

std::string distance_to_goal(const Fleet& fleet, const Planner& planner) {
  const EngineNode* leader = fleet.settled_leader();
  if (leader == nullptr) return "nobody leads, or a membership change is not committed";
  const raft::Membership& now = leader->engine()->core().membership();
  if (!planner.is_in_force(now.settings)) return "the settings are not in force";
  std::string left = wrong_member(fleet, now);
  if (left.empty()) left = wrong_voters(now);
  if (left.empty()) left = wrong_spread(now);
  return left.empty() ? wrong_leader(now, *find_member(now, leader->id())) : left;
}

}  // namespace conclave::sim::zones
