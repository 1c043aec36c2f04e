#include "peer_table.hpp"

#include <set>
#include <utility>

#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::engine {

void PeerTable::on_connected(MemberId id, Incarnation incarnation) {
  PeerHealth& peer = peers_[id];
  if (!peer.incarnation.is_zero() && peer.incarnation != incarnation) {
    core_.on_new_directory(id);
    // The peer's report may arrive first, on another link than the one that this event announces.
    if (!peer.reported_while_closed) peer.report = {};
  }
  peer.connected = true;
  peer.incarnation = incarnation;
  core_.set_patient(id, !peer.report.serves_clients);
}

void PeerTable::on_closed(MemberId id, bool by_other_side) {
  PeerHealth& peer = peers_[id];
  peer.connected = peer.reported_while_closed = false;
  peer.report.serves_clients = true;
  // The system closes the links of a process that ends. A link over a broken network is closed later, after a silence.
  peer.liveness.restarted = by_other_side && peer.liveness.silent == Duration{};
  core_.set_patient(id, false);
}

void PeerTable::on_report(MemberId id, const MemberNews& report, Instant now) {
  PeerHealth& peer = peers_[id];
  peer.report = report;
  peer.reported_while_closed = !peer.connected;
  peer.disk_full = report.disk_full;
  peer.disk_exhausted = report.disk_full && report.disk_exhausted;
  peer.disk_report_expires = now + 3 * config_.election_timeout;  // a peer with a full disk reports once in each
  core_.set_patient(id, !report.serves_clients);
}

void PeerTable::expire_disk_reports(Instant now) {
  for (auto& [id, peer] : peers_)
    if (peer.disk_report_expires <= now) peer.disk_full = peer.disk_exhausted = false;
}

/// The limit is that after which a leader hands over for its own disk (DiskLag).
bool PeerTable::stores_nothing(const PeerHealth& peer) const {
  return peer.connected && peer.liveness.stalled >= 10 * config_.election_timeout;
}

/// A leader counts a member as alive only if it also responds and stores entries: a connection may work in one direction only, and
/// heartbeats need no disk.
void PeerTable::update_liveness(Duration passed) {
  std::set<MemberId> inactive;
  const raft::Status status = core_.status();
  for (const raft::PeerStatus& progress : status.peers) {
    PeerHealth& peer = peers_[progress.id];
    if (std::exchange(peer.liveness.stored, progress.match) != progress.match || progress.match >= status.last || !peer.connected) {
      peer.liveness.stalled = {};
    } else if (progress.active && !progress.snapshotting) {  // a snapshot is acknowledged only at its end
      peer.liveness.stalled += passed;
    }
    if (!progress.active || stores_nothing(peer)) inactive.insert(progress.id);
    PeerHealth::Pace& pace = peer.pace;
    if (progress.match >= pace.awaited) {
      pace = {.awaited = status.committed, .keeps_up = !pace.awaited.is_zero() && pace.waited < config_.election_timeout};
    } else {
      pace.waited += passed;
      pace.keeps_up = pace.keeps_up && pace.waited < config_.election_timeout;
    }
  }
  const raft::Membership& membership = core_.membership();
  for (auto& [id, peer] : peers_) {
    if (!core_.is_leader()) {
      peer.liveness.stalled = {};
      peer.pace = {};
    }
    if (!peer.connected && !is_member(membership, id)) peer.liveness = {};
  }
  for (const raft::Member& member : membership.members) {
    if (member.id == config_.self) continue;
    PeerHealth& peer = peers_[member.id];
    const bool alive = peer.connected && !inactive.contains(member.id);
    peer.liveness.was_heard = peer.liveness.was_heard || alive;
    peer.liveness.silent = alive ? Duration{} : peer.liveness.silent + passed;
    peer.liveness.steady = alive ? peer.liveness.steady + passed : Duration{};
  }
}

ClusterSeen PeerTable::seen_as_leader(Duration leading) const {
  const raft::Membership& membership = core_.membership();
  const raft::Status status = core_.status();
  const bool changing = !core_.membership_committed() || !core_.is_term_committed() || membership.is_joint();
  ClusterSeen cluster{config_.self, changing, membership.settings, {}, leading};
  // Raft counts every peer as active for the first election timeout of a term.
  cluster.just_elected = leading <= 2 * config_.election_timeout;
  for (const raft::Member& member : membership.members) {
    MemberSeen& one =
        cluster.members.emplace_back(MemberSeen{member.id, member.name, is_voter(membership, member.id), member.standby});
    one.replica = member.replica;
    one.never_leads = member.never_leads;
    one.zone = member.zone;
    if (member.id == config_.self) {
      one.answers = one.was_heard = true;
      one.steady = Duration::max();
      continue;
    }
    const PeerHealth& peer = (*this)[member.id];
    const auto progress = std::ranges::find(status.peers, member.id, &raft::PeerStatus::id);
    const bool is_tracked = progress != status.peers.end();
    one.unfit_to_lead = peer.is_unfit_to_lead();
    one.stalled = stores_nothing(peer);
    one.answers = peer.connected && !one.stalled && (!is_tracked || progress->active);
    one.was_heard = peer.liveness.was_heard;
    one.restarted = peer.liveness.restarted;
    one.silent = peer.liveness.silent;
    one.steady = peer.liveness.steady;
    one.behind = status.last.minus(is_tracked ? std::min(progress->match, status.last) : Index());
    one.lags = !is_tracked || (progress->match < status.committed && !peer.pace.keeps_up);
    const bool is_confirmed = is_tracked && (one.votes ? !progress->match.is_zero() : progress->has_appended);
    one.unconfirmed = !is_confirmed && !mutants::presume_alive;
  }
  return cluster;
}

}  // namespace conclave::engine
