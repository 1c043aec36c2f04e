#include "zones/step_oracle.hpp"

#include <algorithm>

#include "conclave/raft/membership_change.hpp"
#include "zones/goal.hpp"

namespace conclave::sim::zones {
namespace {

/// Beyond the election timeout, until a leader must have noticed that a member is silent.
constexpr Duration notice_within = milliseconds(600);
constexpr Duration ready_after = seconds(3);

bool has_vote(const raft::Membership& membership, MemberId id) { return std::ranges::binary_search(membership.voters, id); }

}  // namespace

void StepOracle::saw_pass(const EngineNode& node) {
  const raft::Core& core = node.engine()->core();
  if (!core.is_leader()) return;
  const Instant now = shared_.world.now();
  Leadership& known = leaderships_[node.id()];
  if (known.term != core.term()) known = {core.term(), core.membership_index(), core.membership(), now};
  if (now - known.last_pass > 2 * node.config().tick) known.informed_from = now + node.config().election_timeout + notice_within;
  known.last_pass = now;
  if (known.membership_index == core.membership_index()) return;
  shared_.world.trace().note(node.config().name + " decides " + describe_roles(core.membership()));
  // Leaving a joint membership is no decision.
  if (!known.membership.is_joint()) judge({node, known, known.membership, core.membership()});
  known.membership_index = core.membership_index();
  known.membership = core.membership();
}

void StepOracle::sample(const EngineNode& leader) {
  Leadership& known = leaderships_[leader.id()];
  const raft::Status status = leader.engine()->core().status();
  std::map<MemberId, Instant> ready;
  for (const raft::PeerStatus& peer : status.peers) {
    if (!peer.active || peer.match < known.last_at_sample || !shared_.nodes.at(peer.id)->is_up()) continue;
    ready[peer.id] = known.ready_since.try_emplace(peer.id, shared_.world.now()).first->second;
  }
  known.ready_since = std::move(ready);
  known.last_at_sample = status.last;
}

void StepOracle::check(bool holds, const Step& step, const std::string& rule) {
  require(holds, [&] {
    return rule + "\n  leader: " + step.leader.config().name + "\n  before: " + describe_roles(step.before) +
           "\n  after:  " + describe_roles(step.after);
  });
}

bool StepOracle::may_be_alive(const EngineNode& leader, MemberId id) const {
  const auto heard = leader.heard(id);
  return id == leader.id() || (heard && shared_.world.now() - *heard <= leader.config().election_timeout + notice_within);
}

bool StepOracle::is_surely_ready(const Step& step, MemberId id) const {
  const auto since = step.leadership.ready_since.find(id);
  return since != step.leadership.ready_since.end() && shared_.world.now() - since->second >= ready_after &&
         shared_.nodes.at(id)->is_up() && !shared_.nodes.at(id)->is_paused() &&
         !shared_.network.is_cut(id.value(), step.leader.id().value());
}

void StepOracle::judge(const Step& step) {
  for (const raft::Member& member : step.after.members) {
    const bool votes = has_vote(step.after, member.id);
    check(!votes || !member.replica, step, "the replica " + member.name + " votes");
    const raft::Member* earlier = find_member(step.before, member.id);
    if (earlier == nullptr)
      judge_admission(step, member);
    else if (votes && !has_vote(step.before, member.id))
      judge_promotion(step, *earlier);
  }
  for (const MemberId id : step.before.voters)
    if (!has_vote(step.after, id)) judge_lost_vote(step, *find_member(step.before, id));
  if (step.before.voters != step.after.voters) judge_majority(step);
}

void StepOracle::judge_admission(const Step& step, const raft::Member& member) {
  check(!has_vote(step.after, member.id), step, member.name + " votes before it has the log");
  if (member.replica) ++report_.replicas_added;
  if (step.after.settings.members.empty()) return;
  const Role declared = declared_role(step.after.settings, member.name);
  check(declared != Role::none, step, member.name + " is admitted although it is not declared");
  check(member.standby == (declared != Role::voter) && member.replica == (declared == Role::replica), step,
        member.name + " is admitted in another role than the declared one");
}

void StepOracle::judge_promotion(const Step& step, const raft::Member& member) {
  const bool declares = !step.after.settings.members.empty();
  const Role declared = declared_role(step.after.settings, member.name);
  check(declares ? declared != Role::replica : !member.replica, step, "the replica " + member.name + " is promoted");
  check(!declares || declared != Role::none, step, member.name + " is promoted although it is not declared");
  check(may_be_alive(step.leader, member.id) || shared_.world.now() < step.leadership.informed_from, step,
        member.name + " is promoted although it is silent");
  if (declares ? declared != Role::spare : !member.standby) return;
  ++report_.spares_promoted;
  judge_choice_of_spare(step, member);
}

/// While further voters are silent, more than one choice can be defended.
void StepOracle::judge_choice_of_spare(const Step& step, const raft::Member& chosen) const {
  const auto is_there = [&](MemberId id) { return id == step.leader.id() || is_surely_ready(step, id); };
  if (!std::ranges::all_of(step.after.voters, is_there)) return;
  const raft::ClusterSettings& settings = step.after.settings;
  for (const raft::Member& other : step.before.members) {
    if (raft::is_voter(step.before, other.id) || !other.standby || other.replica || !is_surely_ready(step, other.id)) continue;
    if (!settings.members.empty() && declared_role(settings, other.name) != Role::spare) continue;
    std::vector<MemberId> voters = step.after.voters;
    std::ranges::replace(voters, chosen.id, other.id);
    check(largest_zone(step.before, voters) >= largest_zone(step.before, step.after.voters), step,
          "the spare " + chosen.name + " is promoted although " + other.name + " would spread the voters better");
  }
}

void StepOracle::judge_lost_vote(const Step& step, const raft::Member& member) {
  const raft::ClusterSettings& settings = step.after.settings;
  if (settings.members.empty()) return;
  const Role declared = declared_role(settings, member.name);
  const bool crowds = !member.zone.empty() && voters_in(step.before, member.zone) > zone_limit(step.before);
  const bool spreads = crowds && step.after.voters.size() == step.before.voters.size() && raft::is_member(step.after, member.id);
  check(declared != Role::voter || spreads || !is_surely_ready(step, member.id), step,
        member.name + " loses its vote although it is declared and responds");
  check(
      step.after.voters.size() >= std::min(settings.members.size(), step.before.voters.size()) || !is_surely_ready(step, member.id),
      step, member.name + " loses its vote before another member has got one");
  if (declared == Role::none) ++report_.undeclared_removed;
}

void StepOracle::judge_majority(const Step& step) const {
  if (shared_.world.now() < step.leadership.informed_from) return;
  const auto has_majority = [&](const std::vector<MemberId>& voters) {
    const auto alive = std::ranges::count_if(voters, [&](MemberId id) { return may_be_alive(step.leader, id); });
    return static_cast<std::size_t>(alive) > voters.size() / 2;
  };
  check(has_majority(step.after.voters) || !has_majority(step.before.voters), step, "a step of the leader costs the majority");
}

}  // namespace conclave::sim::zones
