#include "membership_reconciler.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "conclave/engine/declaration.hpp"
#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

constexpr Duration check_interval = milliseconds(100);
/// The time between two checks counts for at most this: a process that was paused could not hear its peers meanwhile.
constexpr Duration passed_max = seconds(1);
/// A hand-over that fails holds writes up for one election timeout, so the next one waits for this many.
constexpr int hand_over_pause_timeouts = 10;
/// In election timeouts. A leader hands over when its own disk is that far behind (DiskLag).
constexpr int stalled_timeouts = 10;

raft::Member take(std::vector<raft::Member>& from, MemberId id) {
  const auto found = std::ranges::find(from, id, &raft::Member::id);
  raft::Member member = *found;
  from.erase(found);
  return member;
}

/// Applies a change to `roles`, which must contain the members that it names.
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
  void operator()(const Swap& change) {
    (*this)(Demote{change.voter});
    (*this)(Promote{change.learner});
  }
  void operator()(const Remove& change) {
    for (auto* role : {&roles.voters, &roles.learners})
      std::erase_if(*role, [&](const raft::Member& member) { return member.id == change.member; });
  }
  void operator()(const HandOver&) {}
};

}  // namespace

/// The system closes the links of a process that ends. A link over a broken network is closed later, after a silence.
void MembershipReconciler::on_peer_closed(MemberId peer, bool by_other_side) {
  Liveness& peer_state = liveness_[peer];
  peer_state.restarted = by_other_side && peer_state.silent == Duration{};
  peer_state.connected = false;
}

void MembershipReconciler::tick() {
  const Duration passed = context_.now - checked_;
  if (passed < check_interval) return;
  checked_ = context_.now;
  update_liveness(std::min(passed, passed_max));
  if (!context_.core.is_leader()) {
    step_.clear();
    member_down_ = spare_missing_ = zone_at_risk_ = false;
    leading_ = short_of_voters_ = {};
    next_hand_over_ = {};
    return;
  }
  const raft::Membership& membership = context_.core.membership();
  leading_ += std::min(passed, passed_max);
  const bool is_short = membership.voters.size() < voters_wanted(membership.settings);
  short_of_voters_ = is_short ? short_of_voters_ + std::min(passed, passed_max) : Duration{};
  members_.record_declared_roles();
  const ClusterSeen cluster = seen();
  note_alarms(cluster);
  execute(next_step(cluster));
}

bool MembershipReconciler::is_stalled(const Liveness& peer) const {
  return peer.connected && peer.stalled >= stalled_timeouts * context_.config.election_timeout;
}

/// A leader counts a member as alive only if it also responds and stores entries: a connection may work in one direction only, and
/// heartbeats need no disk.
void MembershipReconciler::update_liveness(Duration passed) {
  std::set<MemberId> inactive;
  if (context_.core.is_leader()) {
    const raft::Status status = context_.core.status();
    for (const raft::PeerStatus& peer : status.peers) {
      Liveness& peer_state = liveness_[peer.id];
      if (std::exchange(peer_state.stored, peer.match) != peer.match || peer.match >= status.last || !peer_state.connected) {
        peer_state.stalled = {};
      } else if (peer.active && !peer.snapshotting) {  // a snapshot is acknowledged only at its end
        peer_state.stalled += passed;
      }
      if (!peer.active || is_stalled(peer_state)) inactive.insert(peer.id);
    }
  } else {
    for (auto& [id, peer_state] : liveness_) peer_state.stalled = {};
  }
  const raft::Membership& membership = context_.core.membership();
  std::erase_if(liveness_, [&](const auto& each) { return !each.second.connected && !is_member(membership, each.first); });
  for (const raft::Member& member : membership.members) {
    if (member.id == context_.config.self) continue;
    Liveness& peer_state = liveness_[member.id];
    if (peer_state.connected && !inactive.contains(member.id)) {
      peer_state.ever = true;
      peer_state.silent = {};
      peer_state.steady += passed;
    } else {
      peer_state.silent += passed;
      peer_state.steady = {};
    }
  }
}

ClusterSeen MembershipReconciler::seen() const {
  const raft::Membership& membership = context_.core.membership();
  const raft::Status raft = context_.core.status();
  const bool changing = !context_.core.membership_committed() || !context_.core.is_term_committed() || membership.is_joint();
  ClusterSeen cluster{context_.config.self, changing, membership.settings, {}, leading_, short_of_voters_};
  // Raft counts every peer as active for the first election timeout of a term.
  cluster.just_elected = leading_ <= 2 * context_.config.election_timeout;
  for (const raft::Member& member : membership.members) {
    MemberSeen one{member.id, member.name, is_voter(membership, member.id), member.standby};
    one.replica = member.replica;
    one.never_leads = member.never_leads;
    one.disk_low = stewardship_.is_disk_low(member.id);
    one.zone = member.zone;
    const auto peer_state = liveness_.find(member.id);
    if (peer_state == liveness_.end()) {  // this member
      one.answers = one.was_heard = true;
      one.steady = Duration::max();
    } else {
      one.answers = peer_state->second.silent == Duration{};
      one.stalled = is_stalled(peer_state->second);
      one.was_heard = peer_state->second.ever;
      one.restarted = peer_state->second.restarted;
      one.silent = peer_state->second.silent;
      one.steady = peer_state->second.steady;
      const auto peer = std::ranges::find(raft.peers, member.id, &raft::PeerStatus::id);
      one.behind = raft.last.minus(peer == raft.peers.end() ? Index() : std::min(peer->match, raft.last));
      one.unconfirmed = one.behind == raft.last.value() && !mutants::presume_alive;
    }
    cluster.members.push_back(std::move(one));
  }
  return cluster;
}

void MembershipReconciler::note_alarms(const ClusterSeen& cluster) {
  std::uint32_t spares = 0;
  member_down_ = false;
  for (const MemberSeen& member : cluster.members) {
    if (!member.votes && !member.replica && member.answers) ++spares;
    // A learner that was added and never started is not down.
    member_down_ = member_down_ || (member.silent >= down_after && (member.votes || member.was_heard));
  }
  spare_missing_ = spares < cluster.wanted.spares;
  zone_at_risk_ = !engine::zone_at_risk(cluster).empty();
}

void MembershipReconciler::execute(const NextStep& step) {
  step_ = step.text;
  if (std::holds_alternative<std::monostate>(step.change)) return roll_call_.reset();
  if (const auto* successor = std::get_if<HandOver>(&step.change)) return hand_over(successor->to, step.text);
  Changed changed{roles_of(context_.core.membership())};
  std::visit(changed, step.change);
  const Index membership = context_.core.membership_index();
  const bool is_current = std::exchange(roll_call_membership_, membership) == membership && roll_call_;
  if ((!is_current || !roll_call_->has_quorum_of(changed.roles.voters)) && !mutants::remove_before_quorum) {
    if (!is_current || roll_call_->is_over()) roll_call_ = members_.call_roll();
    return;
  }
  roll_call_.reset();
  // A proposal that fails is made again at the next check.
  if (members_.propose(std::move(changed.roles))) context_.log.warning("members changed", {{"why", step.text}});
}

void MembershipReconciler::hand_over(MemberId to, const std::string& why) {
  if (context_.now < next_hand_over_ || stewardship_.shutting_down() || !context_.core.transfer_leadership(to)) return;
  next_hand_over_ = context_.now + hand_over_pause_timeouts * context_.config.election_timeout;
  context_.log.info("handing over leadership", {{"to", to.value()}, {"why", why}});
}

}  // namespace conclave::engine
