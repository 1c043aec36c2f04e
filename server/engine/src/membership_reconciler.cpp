#include "caretaker.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "conclave/raft/membership_change.hpp"

namespace conclave::engine {
namespace {

constexpr Duration look_interval = milliseconds(100);
/// What passes between two looks counts for no more: a process that was stopped has not listened meanwhile.
constexpr Duration passed_max = seconds(1);
/// A member that restarts is not down.
constexpr Duration down_after = seconds(10);

raft::Member take(std::vector<raft::Member>& from, MemberId id) {
  const auto found = std::ranges::find(from, id, &raft::Member::id);
  raft::Member member = *found;
  from.erase(found);
  return member;
}

/// `roles` after the change, which is about members that have these roles.
struct Changed {
  Roles roles;
  void operator()(std::monostate) {}
  void operator()(const Replace& change) {
    static_cast<void>(take(roles.voters, change.gone));
    (*this)(Promote{change.spare});
  }
  void operator()(const Promote& change) {
    roles.voters.push_back(take(roles.learners, change.learner));
    roles.voters.back().standby = false;
  }
  void operator()(const Demote& change) {
    roles.learners.push_back(take(roles.voters, change.voter));
    roles.learners.back().standby = true;
  }
};

}  // namespace

/// The system closes the links of a process that ends. A link over a broken network is closed later, after a silence.
void Caretaker::on_peer_closed(MemberId peer, bool by_other_side) {
  Heard& heard = heard_[peer];
  heard.restarted = by_other_side && heard.silent == Duration{};
  heard.connected = false;
}

void Caretaker::tick() {
  const Duration passed = context_.now - looked_;
  if (passed < look_interval) return;
  looked_ = context_.now;
  look(std::min(passed, passed_max));
  if (!context_.core.is_leader()) {
    step_.clear();
    member_down_ = spare_missing_ = false;
    return;
  }
  const ClusterSeen cluster = seen();
  note_alarms(cluster);
  carry_out(next_step(cluster));
}

/// A leader takes for alive who also answers it: a link may be up in one direction only.
void Caretaker::look(Duration passed) {
  std::set<MemberId> inactive;
  if (context_.core.is_leader()) {
    for (const raft::PeerStatus& peer : context_.core.status().peers)
      if (!peer.active) inactive.insert(peer.id);
  }
  const raft::Membership& membership = context_.core.membership();
  std::erase_if(heard_, [&](const auto& each) { return !each.second.connected && !is_member(membership, each.first); });
  for (const raft::Member& member : membership.members) {
    if (member.id == context_.config.self) continue;
    Heard& heard = heard_[member.id];
    if (heard.connected && !inactive.contains(member.id)) {
      heard.ever = true;
      heard.silent = {};
      heard.steady += passed;
    } else {
      heard.silent += passed;
      heard.steady = {};
    }
  }
}

ClusterSeen Caretaker::seen() const {
  const raft::Membership& membership = context_.core.membership();
  const raft::Status raft = context_.core.status();
  ClusterSeen cluster{
      context_.config.self, !context_.core.membership_committed() || !context_.core.is_term_committed(), membership.settings, {}};
  for (const raft::Member& member : membership.members) {
    MemberSeen one{member.id, member.name, is_voter(membership, member.id), member.standby};
    const auto heard = heard_.find(member.id);
    if (heard == heard_.end()) {  // this member
      one.answers = one.was_heard = true;
      one.steady = Duration::max();
    } else {
      one.answers = heard->second.silent == Duration{};
      one.was_heard = heard->second.ever;
      one.restarted = heard->second.restarted;
      one.silent = heard->second.silent;
      one.steady = heard->second.steady;
      const auto peer = std::ranges::find(raft.peers, member.id, &raft::PeerStatus::id);
      one.behind = raft.last.minus(peer == raft.peers.end() ? Index() : std::min(peer->match, raft.last));
    }
    cluster.members.push_back(std::move(one));
  }
  return cluster;
}

void Caretaker::note_alarms(const ClusterSeen& cluster) {
  std::uint32_t spares = 0;
  member_down_ = false;
  for (const MemberSeen& member : cluster.members) {
    if (!member.votes && member.answers) ++spares;
    // One that was added and never started is awaited, not missed.
    member_down_ = member_down_ || (member.silent >= down_after && (member.votes || member.was_heard));
  }
  spare_missing_ = spares < cluster.wanted.spares;
}

void Caretaker::carry_out(const NextStep& step) {
  step_ = step.text;
  if (std::holds_alternative<std::monostate>(step.change)) return;
  Changed changed{roles_of(context_.core.membership())};
  std::visit(changed, step.change);
  // What is in the way is over by the next look.
  if (members_.propose(std::move(changed.roles))) context_.log.warning("members changed", {{"why", step.text}});
}

}  // namespace conclave::engine
