#include "leadership.hpp"

#include <algorithm>

#include "membership/placement.hpp"

namespace conclave::engine {

void Leadership::on_leader_changed() {
  const auto leader = context_.core.leader();
  if (!leader) return;
  std::erase_if(movers_, [&](const Mover& mover) {
    if (*leader == mover.from) return false;
    context_.reply(mover.connection, mover.request, Acknowledged{});
    return true;
  });
}

void Leadership::on_connection_closed(ConnectionId connection) {
  std::erase_if(movers_, [&](const Mover& mover) { return mover.connection == connection; });
}

std::optional<MemberId> Leadership::best_successor() const {
  const raft::Status status = context_.core.status();
  const auto& voters = context_.core.membership().voters;
  const auto order = [&](const raft::PeerStatus& peer) {
    const raft::Membership& membership = context_.core.membership();
    const raft::Member& member = *std::ranges::find(membership.members, peer.id, &raft::Member::id);
    const std::uint64_t behind = status.last.minus(std::min(peer.match, status.last));
    return std::tuple(behind > behind_max, leader_rank(membership.settings, member.name, member.never_leads, member.zone), behind);
  };
  std::optional<raft::PeerStatus> best;
  for (const auto& peer : status.peers) {
    if (!peer.active || !std::binary_search(voters.begin(), voters.end(), peer.id) || context_.peers[peer.id].is_unfit_to_lead())
      continue;
    if (!best || order(peer) < order(*best)) best = peer;
  }
  return best ? std::optional(best->id) : std::nullopt;
}

void Leadership::move_leader(ConnectionId connection, RequestId request, MemberId to) {
  if (!context_.core.is_leader())
    return context_.refuse(connection, request, Errc::not_leader, "only the leader can transfer leadership");
  if (to == context_.config.self) return context_.reply(connection, request, Acknowledged{});
  if (to.is_zero()) to = best_successor().value_or(MemberId{});
  if (to.is_zero())
    return context_.refuse(connection, request, Errc::invalid_argument, "no other voter is available to become leader");
  for (const raft::Member& member : context_.core.membership().members) {
    if (member.id == to && member.never_leads)
      return context_.refuse(connection, request, Errc::invalid_argument, member.name + " was started with --never-lead");
  }
  const auto started = context_.core.transfer_leadership(to);
  if (!started) return context_.refuse(connection, request, started.error().code, started.error().context);
  movers_.push_back({connection, request, context_.config.self, context_.now});
}

/// Members that share a disk stall together, and another leader would be no faster. They do not go on at the same moment.
bool Leadership::stalls_alone() {
  if (!context_.core.is_leader() || !context_.health.current().disk_stalled) {
    stalled_at_.reset();
    return false;
  }
  const raft::Status status = context_.core.status();
  const auto to = best_successor();
  const bool is_ahead = stalled_at_ && to && std::ranges::find(status.peers, *to, &raft::PeerStatus::id)->match >= *stalled_at_;
  if (!stalled_at_) stalled_at_ = status.last;
  if (!is_ahead) others_stalled_ = context_.now;
  // An election needs the disks of a quorum, like a commit. Until then this leader at least keeps the leases.
  return status.committed == status.last && context_.now - others_stalled_ >= context_.config.election_timeout * 2 / 5;
}

/// The leadership would come straight back from a member that the operator has ranked lower.
bool Leadership::is_slow_alone() {
  if (proposals_.has_backlog()) busy_until_ = context_.now + 10 * context_.config.election_timeout;
  // An election needs the disks that a stalled commit may be waiting for. A lossy link stalls commits too, but lets some through.
  if (!latency_.is_reported() || context_.health.current().commit_stalled || context_.now < busy_until_) return false;
  const raft::Membership& membership = context_.core.membership();
  const Config& own = context_.config;
  const auto to = std::ranges::find(membership.members, best_successor().value_or(MemberId()), &raft::Member::id);
  if (to != membership.members.end() && leader_rank(membership.settings, to->name, to->never_leads, to->zone) <=
                                            leader_rank(membership.settings, own.name, own.never_lead, own.zone))
    return true;
  if (context_.now < next_slow_warning_) return false;
  next_slow_warning_ = context_.now + std::chrono::minutes(5);
  context_.log.warning("the leader is slow",
                       {{"why", "the followers reach each other much faster, but none of them is fit to lead"}});
  return false;
}

/// A leader that goes or is slow, or whose disk is nearly full or stalls for long, hands over to the most caught-up voter with
/// room.
void Leadership::hand_over() {
  const bool is_slow = is_slow_alone();
  const bool wanted = (stalls_alone() && context_.health.current().disk_too_far_behind) || is_slow || departure_.has_begun() ||
                      context_.health.current().disk_space.low || context_.health.current().needs_rejoin;
  if (!context_.core.is_leader() || !wanted || context_.now < next_hand_over_) return;
  next_hand_over_ = context_.now + context_.config.election_timeout;
  const auto to = best_successor();
  if (!to || !context_.core.transfer_leadership(*to) || departure_.has_begun()) return;
  const char* const why = context_.health.current().disk_space.low ? "disk space is low"
                          : context_.health.current().needs_rejoin ? "the database is damaged"
                          : is_slow                                ? "the followers reach each other much faster than this member"
                                                                   : "a write of the log is taking too long";
  context_.log.warning("handing over leadership", {{"to", to->value()}, {"why", why}});
}

void Leadership::tick() {
  if (!context_.health.current().disk_stalled) latency_.replace_late_leader();  // a vote needs the disk
  hand_over();
  std::erase_if(movers_, [&](const Mover& mover) {
    if (context_.now - mover.since < 2 * context_.config.election_timeout) return false;
    context_.refuse(mover.connection, mover.request, Errc::timeout,
                    "the leadership transfer was aborted; check that the target is running");
    return true;
  });
}

}  // namespace conclave::engine
