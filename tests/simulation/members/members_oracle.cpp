#include "members/members_oracle.hpp"

#include <algorithm>
#include <iterator>

#include "conclave/raft/membership_change.hpp"

namespace conclave::sim {
namespace {

/// Between what a leader hears and when it decides.
constexpr Duration slack = seconds(2);

std::vector<MemberId> only_in(const std::vector<MemberId>& these, const std::vector<MemberId>& those) {
  std::vector<MemberId> only;
  std::ranges::set_difference(these, those, std::back_inserter(only));
  return only;
}

}  // namespace

void MembersOracle::saw_write(const EngineNode& writer, const raft::Write& write) {
  require(writer.engine()->machine().meta().machine_version <= writer.config().machine_version_max,
          [&] { return "member " + to_string(writer.id()) + " is to follow rules that its program does not know"; });
  auto& log = logs_[writer.id()];
  if (write.install_snapshot) log = {{write.install_snapshot->last.index, write.install_snapshot->membership}};
  for (const raft::EntryPtr& entry : write.entries) {
    log.erase(log.lower_bound(entry->id.index), log.end());  // a crash or another leader had them removed
    appended_[entry->id.term].try_emplace(entry->id.index, shared_.world.now());
    const auto* after = std::get_if<raft::Membership>(&entry->body);
    if (after == nullptr) continue;
    const raft::Core& core = writer.engine()->core();
    const bool decided_here = core.is_leader() && core.term() == entry->id.term;
    if (decided_here && !log.empty() && !log.rbegin()->second.is_joint()) judge(writer, log.rbegin()->second, *after);
    log[entry->id.index] = *after;
  }
}

void MembersOracle::judge(const EngineNode& leader, const raft::Membership& before, const raft::Membership& after) const {
  for (const raft::Member& one : after.members)
    for (const raft::Member& other : after.members)
      require(one.id == other.id || one.peer_address != other.peer_address,
              [&] { return one.name + " and " + other.name + " are both to be at " + one.peer_address; });
  for (const MemberId id : only_in(after.voters, before.voters)) judge_newcomer(leader, before, id);
  for (const MemberId id : only_in(before.voters, after.voters)) judge_loser(leader, before, after, id);
}

void MembersOracle::judge_newcomer(const EngineNode& leader, const raft::Membership& before, MemberId id) const {
  require(raft::is_learner(before, id), [&] { return "member " + to_string(id) + " votes before it has learned"; });
  require(!std::ranges::find(before.members, id, &raft::Member::id)->incarnation.is_zero(),
          [&] { return "member " + to_string(id) + " votes before its data directory is recorded"; });
  const auto heard = leader.heard(id);
  const Duration silence_max = leader.config().election_timeout + slack;
  require(heard && shared_.world.now() - *heard <= silence_max,
          [&] { return "member " + to_string(id) + " is to vote and is not there"; });
}

/// The age of the leader's oldest entry that the member has not acknowledged.
Duration MembersOracle::unstored_for(const EngineNode& leader, MemberId id) const {
  const raft::Status status = leader.engine()->core().status();
  const auto peer = std::ranges::find(status.peers, id, &raft::PeerStatus::id);
  if (peer == status.peers.end()) return {};
  const auto& entries = appended_.at(status.term);
  const auto oldest = entries.upper_bound(peer->match);
  return oldest == entries.end() ? Duration{} : shared_.world.now() - oldest->second;
}

void MembersOracle::judge_loser(const EngineNode& leader, const raft::Membership& before, const raft::Membership& after,
                                MemberId id) const {
  if (unloved.contains(id) || dead.contains(id)) return;
  const std::string name = "member " + to_string(id);
  if (raft::is_member(after, id) && std::ranges::find(after.members, id, &raft::Member::id)->standby) {
    return require(before.settings.voters != 0 && before.voters.size() > before.settings.voters,
                   [&] { return name + " becomes a spare although its vote is wanted"; });
  }
  require(!strict, [&] { return name + " lost its place and was only away"; });
  const auto heard = leader.heard(id);
  const Duration patience = milliseconds(static_cast<std::int64_t>(before.settings.replace_after_millis));
  // A member that responds but stores nothing counts as silent after ten election timeouts.
  if (unstored_for(leader, id) + slack >= 10 * leader.config().election_timeout + patience) return;
  require(!heard || shared_.world.now() - *heard + slack >= patience, [&] { return name + " lost its place before its time"; });
}

}  // namespace conclave::sim
