#include "conclave/restore/recovery.hpp"

#include <algorithm>
#include <utility>

#include "conclave/raft/membership_change.hpp"

namespace conclave::restore {
namespace {

/// Members that restart together must have time to find each other.
constexpr int silence_short = 5;
/// If the silent members could go on without the survivor, a mistake leaves two clusters. Names can be stale for 30 s.
constexpr int silence_long = 45;

/// The other voters of the survivor's cluster by what is known of them. Those that answer without its data are in none.
struct VoterCount {
  std::size_t running = 0;
  std::size_t unknown = 0;
  std::size_t silent = 0;
  std::string unknown_details;
};

VoterCount count_voters(ClusterId cluster, std::span<const engine::PeerAnswer> answers, std::span<const OtherMember> others) {
  VoterCount count;
  for (const OtherMember& other : others) {
    if (!other.votes) continue;
    const auto answer =
        std::ranges::find_if(answers, [&](const auto& one) { return one.name == other.name && one.failure.empty(); });
    const bool has_answered = answer != answers.end();
    if (other.presence == Presence::running || (has_answered && answer->cluster == cluster)) {
      ++count.running;
    } else if (!has_answered && other.presence == Presence::unknown) {
      ++count.unknown;
      count.unknown_details += "; " + other.name + " " + other.detail;
    } else if (!has_answered) {
      ++count.silent;
    }
  }
  return count;
}

/// Logs compare as in an election: the long tail of a deposed leader lacks what later leaders have acknowledged. A member that
/// has not reported a term counts by its index alone. Empty: none is newer than the survivor's.
std::string member_with_newer_log(const Survivor& survivor, std::span<const engine::PeerAnswer> answers,
                                  std::span<const OtherMember> others) {
  std::string name;
  std::pair newest(survivor.last.term, survivor.last.index);
  const auto compare = [&](const std::string& member, Term term, Index index) {
    if (std::pair(term, index) <= newest) return;
    newest = {term, index};
    name = member;
  };
  const auto has_term = [&](const engine::PeerAnswer& answer) {
    return answer.cluster == survivor.state.cluster && !answer.last.term.is_zero();
  };
  for (const engine::PeerAnswer& answer : answers)
    if (has_term(answer)) compare(answer.name, answer.last.term, answer.last.index);
  for (const OtherMember& other : others) {
    if (std::ranges::none_of(answers, [&](const auto& answer) { return answer.name == other.name && has_term(answer); }))
      compare(other.name, survivor.last.term, other.index.value_or(Index()));
  }
  return name;
}

}  // namespace

RecoveryVerdict judge_recovery(const Survivor& survivor, std::span<const engine::PeerAnswer> answers,
                               std::span<const OtherMember> others) {
  using Kind = RecoveryVerdict::Kind;
  const ClusterId cluster = survivor.state.cluster;
  for (const engine::PeerAnswer& answer : answers) {
    if (engine::succeeds(answer, cluster, survivor.state.timeline))
      return {Kind::refuse,
              "the cluster has been recovered or restored already, and " + answer.name + " is a member of the new one"};
    if (answer.report && answer.report->leads)
      return {Kind::refuse, answer.name + " leads " + (answer.cluster == cluster ? "the cluster" : "another cluster")};
  }
  const auto& members = survivor.membership.members;
  const auto self = std::ranges::find(members, survivor.name, &raft::Member::name);
  const std::size_t own_vote = self != members.end() && raft::is_voter(survivor.membership, self->id) ? 1 : 0;
  const std::size_t half = (own_vote + static_cast<std::size_t>(std::ranges::count(others, true, &OtherMember::votes))) / 2;
  const VoterCount count = count_voters(cluster, answers, others);
  if (own_vote + count.running > half) return {Kind::refuse, "the running members form a quorum"};
  if (own_vote + count.running + count.unknown > half)
    return {Kind::wait, "the cluster may still have a quorum" + count.unknown_details};
  if (const std::string newer = member_with_newer_log(survivor, answers, others); !newer.empty())
    return {Kind::refuse, newer + " has a newer log; recover from " + newer + " instead"};
  const bool could_split = count.running + count.unknown + count.silent > half;
  return {Kind::proceed, "the cluster has no quorum", could_split ? silence_long : silence_short};
}

Result<NewCluster> plan_recovery(Survivor survivor, const engine::InitialMember& self,
                                 const std::vector<engine::InitialMember>& listed, ClusterId id) {
  const ClusterId parent_cluster = survivor.state.cluster;
  const TimelineId parent = survivor.state.timeline;
  auto cluster = plan_cluster(survivor.token, {self}, std::move(survivor.state), default_revision_margin);
  if (!cluster) return cluster;
  cluster->id = id;
  raft::Membership& membership = cluster->membership;
  membership.timeline.parent_cluster = parent_cluster;
  membership.timeline.parent = parent;
  const raft::ClusterSettings& old = survivor.membership.settings;
  membership.settings = settings_for(listed, old);
  membership.settings.backup_to = old.backup_to;
  membership.settings.backup_endpoint = old.backup_endpoint;
  return cluster;
}

}  // namespace conclave::restore
