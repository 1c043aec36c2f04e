#include "stewardship.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/lineage.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/engine/member_id.hpp"
#include "mutants.hpp"
#include "access/root_setup.hpp"
#include "membership/placement.hpp"

namespace conclave::engine {
namespace {

constexpr Duration quiet_after = seconds(1);
constexpr Duration stall_remembered = std::chrono::minutes(5);
constexpr MachineVersion timeline_since{5};

bool is_free_name(const raft::Membership& membership, const std::string& name) {
  return is_member_name(name) && std::ranges::count(membership.members, name, &raft::Member::name) == 0;
}

}  // namespace

Stewardship::Stewardship(Context& context, Proposals& proposals, CheckpointKeeper& checkpoints)
    : drawn_timeline_(Prng(context.prng).split(2).next() | 1),
      context_(context),
      proposals_(proposals),
      turns_(context, checkpoints),
      departure_(context),
      clients_left_(context.now) {}

void Stewardship::on_peer_connected(MemberId peer, Incarnation incarnation) {
  Peer& known = peers_[peer];
  if (!known.incarnation.is_zero() && known.incarnation != incarnation) {
    context_.core.on_new_directory(peer);
    // News may come before this: its link need not be the one that is told of.
    if (!known.news_since_closed) known.news = {};
  }
  known.connected = true;
  known.incarnation = incarnation;
  context_.core.set_patient(peer, !known.news.serves_clients);
  send_news(peer);
  if (!known.news.client_address.empty()) record_members();
}

void Stewardship::on_peer_closed(MemberId peer) {
  peers_[peer].connected = false;
  peers_[peer].news_since_closed = false;
  peers_[peer].news.serves_clients = true;
  note_memory_of_others();
  context_.core.set_patient(peer, false);
  turns_.on_peer_closed(peer);
  departure_.on_peer_closed(peer);
}

void Stewardship::on_news(MemberId from, const MemberNews& news) {
  peers_[from].news = news;
  context_.full_disks.on_news(from, news, context_.now + 3 * context_.config.election_timeout);
  peers_[from].news_since_closed = !peers_[from].connected;
  note_memory_of_others();
  context_.core.set_patient(from, !news.serves_clients);
  turns_.on_news(from, news);
  record_members();  // before a learner can catch up and be promoted, so that a voter has its addresses
}

void Stewardship::send_news(MemberId to) const {
  context_.ports.peers.send(
      to, MemberNews{context_.config.machine_version_max, context_.disk_low || stalled_ || context_.scrub.needs_rejoin, context_.config.client_address,
                     turns_.asking(), turns_.turn(), context_.config.http_address, serves_clients_, context_.memory_low,
                     context_.config.name, context_.config.zone, context_.config.never_lead, true, true, commit_stalled_,
                     context_.disk_full, context_.disk_exhausted});
}

void Stewardship::tell_all() const {
  for (const auto& [peer, known] : peers_)
    if (known.connected) send_news(peer);
}

/// The news go out before anything that the first client asks, and on the same link.
void Stewardship::on_clients(std::size_t count) {
  if (count == 0) {
    clients_left_ = context_.now;
    return;
  }
  clients_left_.reset();
  if (!std::exchange(serves_clients_, true)) tell_all();
}

/// Clients that come and go one after the other, as those of a shell do, change nothing.
void Stewardship::look_at_clients() {
  if (!serves_clients_ || !clients_left_ || context_.now - *clients_left_ < quiet_after) return;
  serves_clients_ = false;
  tell_all();
}

/// A member of the leader's zone that handed over for a stalled disk would get the leadership straight back. So for a while it tells
/// the others that its disk is unfit.
void Stewardship::note_stalls() {
  const bool told = stalled_.has_value();
  const std::string& preferred = context_.core.membership().settings.leader_zone;
  if (!preferred.empty() && preferred == context_.config.zone && proposals_.disk_stalled()) stalled_ = context_.now;
  if (stalled_ && context_.now - *stalled_ >= stall_remembered) stalled_.reset();
  if (stalled_.has_value() != told) tell_all();
}

void Stewardship::report_full_disk() {
  if (!context_.disk_full || context_.now < next_disk_report_) return;
  next_disk_report_ = context_.now + context_.config.election_timeout;
  tell_all();
}

/// What a member that is gone said last does not stop the others: it may be gone for good.
void Stewardship::note_memory_of_others() {
  context_.others_memory_low = std::any_of(peers_.begin(), peers_.end(),
                                           [](const auto& peer) { return peer.second.connected && peer.second.news.memory_low; });
}

void Stewardship::on_leader_changed() {
  latency_.on_leader_changed();
  version_proposed_ = {};
  leader_since_ = context_.now;
  const auto leader = context_.core.leader();
  if (!leader) return;
  std::erase_if(movers_, [&](const Mover& mover) {
    if (*leader == mover.from) return false;
    context_.reply(mover.connection, mover.request, Acknowledged{});
    return true;
  });
}

void Stewardship::on_connection_closed(ConnectionId connection) {
  std::erase_if(movers_, [&](const Mover& mover) { return mover.connection == connection; });
}

bool Stewardship::is_disk_low(MemberId peer) const {
  const auto known = peers_.find(peer);
  return known != peers_.end() && known->second.news.disk_low;
}

void Stewardship::set_commit_stalled(bool stalled) {
  if (std::exchange(commit_stalled_, stalled) != stalled) tell_all();
}

bool Stewardship::commit_stalled() const {
  const auto leader = peers_.find(context_.other_leader().value_or(MemberId()));
  return leader == peers_.end() ? commit_stalled_ : leader->second.news.commit_stalled;
}

bool Stewardship::answers_probes(MemberId peer) const {
  const auto known = peers_.find(peer);
  return known != peers_.end() && known->second.connected && known->second.news.answers_probes;
}

bool Stewardship::is_any_disk_low() const {
  return context_.disk_low || std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.connected && peer.second.news.disk_low; });
}

/// References would keep the peer from being rolled back, which is allowed until that machine version.
SnapshotContent Stewardship::snapshot_content_for(MemberId peer) const {
  const auto known = peers_.find(peer);
  const bool may_refer = known != peers_.end() && known->second.news.reads_references && context_.machine->meta().machine_version >= mvcc::large_changes;
  return may_refer ? SnapshotContent::history_with_references : SnapshotContent::history;
}

std::vector<MemberId> Stewardship::peers_that_repair() const {
  std::vector<MemberId> peers;
  for (const auto& [peer, known] : peers_)
    if (known.connected && known.news.reads_references) peers.push_back(peer);
  return peers;
}

std::optional<MemberId> Stewardship::best_successor() const {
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
    if (!peer.active || !std::binary_search(voters.begin(), voters.end(), peer.id) || is_disk_low(peer.id)) continue;
    if (!best || order(peer) < order(*best)) best = peer;
  }
  return best ? std::optional(best->id) : std::nullopt;
}

void Stewardship::move_leader(ConnectionId connection, RequestId request, MemberId to) {
  if (!context_.core.is_leader()) return context_.refuse(connection, request, Errc::not_leader, "only the leader can transfer leadership");
  if (to == context_.config.self) return context_.reply(connection, request, Acknowledged{});
  if (to.is_zero()) to = best_successor().value_or(MemberId{});
  if (to.is_zero()) return context_.refuse(connection, request, Errc::invalid_argument, "no other voter is available to become leader");
  for (const raft::Member& member : context_.core.membership().members) {
    if (member.id == to && member.never_leads)
      return context_.refuse(connection, request, Errc::invalid_argument, member.name + " was started with --never-lead");
  }
  const auto started = context_.core.transfer_leadership(to);
  if (!started) return context_.refuse(connection, request, started.error().code, started.error().context);
  movers_.push_back({connection, request, context_.config.self, context_.now});
}

void Stewardship::shut_down() {
  if (shutdown_since_) return;
  shutdown_since_ = context_.now;
  proposals_.shut_down();
}

bool Stewardship::done() const {
  if (!shutdown_since_) return false;
  const Duration waited = context_.now - *shutdown_since_;
  if (waited >= 2 * context_.config.election_timeout) return true;
  if (context_.core.is_leader() && context_.core.membership().voters.size() > 1) return false;
  const bool at_rest = proposals_.idle() && (context_.core.is_leader() || departure_.done());
  return at_rest || waited >= context_.config.election_timeout;
}

void Stewardship::depart() {
  if (!shutdown_since_) return;
  if (context_.core.is_leader()) return departure_.reset();
  std::vector<MemberId> connected;
  for (const auto& [peer, known] : peers_)
    if (known.connected) connected.push_back(peer);
  departure_.tick(connected);
}

/// Members that share a disk stall together, and another leader would be no faster. They do not go on at the same moment.
bool Stewardship::stalls_alone() {
  if (!context_.core.is_leader() || !proposals_.disk_stalled()) {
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

void Stewardship::on_probe(MemberId from, const LatencyProbe& probe) {
  if (probe.number != 0) return latency_.on_probe(from, probe);
  if (!context_.ports.wall_clock) return;
  const std::int64_t wall = context_.ports.wall_clock();
  if (probe.is_echo) return context_.clocks.on_echo(from, probe, {context_.now, wall});
  context_.ports.peers.send(from, LatencyProbe{.is_echo = true, .sent_millis = probe.sent_millis, .echo_millis = wall});
}

void Stewardship::compare_clocks() {
  if (!context_.ports.wall_clock || !context_.clocks.is_due(context_.now)) return;
  const std::int64_t wall = context_.ports.wall_clock();
  context_.clocks.begin_round({context_.now, wall});
  for (const auto& [peer, known] : peers_)
    if (answers_probes(peer)) context_.ports.peers.send(peer, LatencyProbe{.sent_millis = wall});
}

void Stewardship::probe_peers() {
  if (!latency_.is_due()) return;
  std::vector<MemberId> peers;
  for (const auto& [peer, known] : peers_)
    if (answers_probes(peer)) peers.push_back(peer);
  latency_.probe(peers);
}

/// The leadership would come straight back from a member that the operator has ranked lower.
bool Stewardship::is_slow_alone() {
  if (proposals_.has_backlog()) busy_until_ = context_.now + 10 * context_.config.election_timeout;
  // An election needs the disks that a stalled commit may be waiting for. A lossy link stalls commits too, but lets some through.
  if (!latency_.is_reported() || commit_stalled_ || context_.now < busy_until_) return false;
  const raft::Membership& membership = context_.core.membership();
  const Config& own = context_.config;
  const auto to = std::ranges::find(membership.members, best_successor().value_or(MemberId()), &raft::Member::id);
  if (to != membership.members.end() && leader_rank(membership.settings, to->name, to->never_leads, to->zone) <=
                                            leader_rank(membership.settings, own.name, own.never_lead, own.zone))
    return true;
  if (context_.now < next_slow_warning_) return false;
  next_slow_warning_ = context_.now + stall_remembered;
  context_.log.warning("the leader is slow", {{"why", "the followers reach each other much faster, but none of them is fit to lead"}});
  return false;
}

/// A leader that goes or is slow, or whose disk is nearly full or stalls for long, hands over to the most caught-up voter with room.
void Stewardship::hand_over() {
  const bool is_slow = is_slow_alone();
  const bool wanted = (stalls_alone() && proposals_.disk_too_far_behind()) || is_slow || shutdown_since_ || context_.disk_low || context_.scrub.needs_rejoin;
  if (!context_.core.is_leader() || !wanted || context_.now < next_hand_over_) return;
  next_hand_over_ = context_.now + context_.config.election_timeout;
  const auto to = best_successor();
  if (!to || !context_.core.transfer_leadership(*to) || shutdown_since_) return;
  const char* const why = context_.disk_low             ? "disk space is low"
                          : context_.scrub.needs_rejoin ? "the database is damaged"
                          : is_slow                     ? "the followers reach each other much faster than this member"
                                                        : "a write of the log is taking too long";
  context_.log.warning("handing over leadership", {{"to", to->value()}, {"why", why}});
}

void Stewardship::tick() {
  if (turns_.tick()) tell_all();
  look_at_clients();
  note_stalls();
  report_full_disk();
  context_.full_disks.expire(context_.now);
  probe_peers();
  compare_clocks();
  if (!proposals_.disk_stalled()) latency_.replace_late_leader();  // a vote needs the disk
  hand_over();
  depart();
  backup_record_.tick();
  if (backup_record_.take_heartbeat())  // a command that changes nothing, in any version
    proposals_.submit({Identity::of_member(), context_.ports.batches.expire_leases({}), false, false, std::nullopt}, [](const Outcome&) {});
  record_members();
  std::erase_if(movers_, [&](const Mover& mover) {
    if (context_.now - mover.since < 2 * context_.config.election_timeout) return false;
    context_.refuse(mover.connection, mover.request, Errc::timeout, "the leadership transfer was aborted; check that the target is running");
    return true;
  });
}

/// The leader learns who is who and where clients find them: from then on a link from another incarnation of a member is refused.
void Stewardship::record_members() {
  if (!context_.core.is_leader() || !context_.core.membership_committed()) return;
  raft::Membership now = context_.core.membership();
  bool learned = false;
  for (raft::Member& member : now.members) {
    const bool self = member.id == context_.config.self;
    // Only of a link that is up: what was heard before may be of a directory that was lost, and its member added again.
    const auto known = peers_.find(member.id);
    const bool linked = known != peers_.end() && known->second.connected;
    const Incarnation incarnation = self ? context_.config.incarnation : linked ? known->second.incarnation : Incarnation{};
    const std::string address = self ? context_.config.client_address : linked ? known->second.news.client_address : std::string();
    if (member.incarnation.is_zero() && !incarnation.is_zero()) {
      member.incarnation = incarnation;
      learned = true;
    }
    if (linked && is_nameless(member) && member.incarnation == incarnation && is_free_name(now, known->second.news.name)) {
      member.name = known->second.news.name;
      learned = true;
    }
    // A member may come back with another address for its clients; who it is does not change.
    const std::string http_address = self ? context_.config.http_address : linked ? known->second.news.http_address : std::string();
    const std::string zone = self ? context_.config.zone : linked ? known->second.news.zone : std::string();
    const bool never_leads = self ? context_.config.never_lead : linked && known->second.news.never_leads;
    const bool moved = address != member.client_address || http_address != member.http_address || zone != member.zone ||
                       never_leads != member.never_leads;
    if (!address.empty() && moved && member.incarnation == incarnation) {
      member.client_address = address;
      member.http_address = http_address;
      member.zone = zone;
      member.never_leads = never_leads;
      learned = true;
    }
  }
  raft::Timeline timeline = next_timeline();
  if (!learned && timeline == now.timeline) return;
  (void)context_.core.propose_records(std::move(now.members), std::move(timeline));
}

/// Older programs drop the timeline from a membership, so an existing cluster gets one only when none of them is left. A new cluster
/// cannot wait for that: a founder that has not been heard from may be the survivor of an earlier life.
raft::Timeline Stewardship::next_timeline() const {
  raft::Timeline timeline = context_.core.membership().timeline;
  if (context_.loss_acknowledged) timeline.loss.clear();
  if (context_.core.membership().voters.size() >= timeline.former_voters) timeline.former_voters = 0;
  if (!timeline.id.is_zero()) timeline.backup_place = backup_record_.next_place();
  if (!timeline.id.is_zero()) return timeline;
  const auto is_older = [](const auto& peer) {
    const MachineVersion known = peer.second.news.machine_version_max;
    return !known.is_zero() && known < timeline_since;
  };
  const bool founding = std::exchange(timeline.founding, false) && context_.config.machine_version_max >= timeline_since &&
                        std::ranges::none_of(peers_, is_older);
  if (!founding && context_.machine->meta().machine_version < timeline_since) return timeline;
  if (!context_.timeline.id.is_zero()) return context_.timeline;
  timeline.id = timeline.recovered ? recovered_timeline_id(timeline.parent, drawn_timeline_) : drawn_timeline_;
  timeline.adopted = !founding;
  timeline.login_secret = context_.config.login_secret;
  return timeline;
}

std::optional<MachineVersion> Stewardship::version_of_all() const {
  // Under the oldest rules a new cluster could have no users, and could not even replace a lost founder. It waits for an unheard
  // member only as long as a first write does. If that member turns out to be older, it stops.
  const bool is_new = is_root_due(context_) || (context_.machine->revision().is_zero() && !context_.timeline.id.is_zero());
  const bool skips_unheard = is_new && context_.machine->meta().applied_term == context_.core.term() &&
                             context_.now - leader_since_ >= 3 * context_.config.election_timeout / 2;
  MachineVersion all = context_.config.machine_version_max;
  for (const raft::Member& member : context_.core.membership().members) {
    if (member.id == context_.config.self) continue;
    const auto known = peers_.find(member.id);
    if (known == peers_.end() || known->second.news.machine_version_max.is_zero()) {
      if (mutants::raise_unheard || skips_unheard) continue;
      return std::nullopt;
    }
    all = std::min(all, known->second.news.machine_version_max);
  }
  return all;
}

std::string Stewardship::members_of_unknown_version() const {
  std::string names;
  for (const raft::Member& member : context_.core.membership().members) {
    const auto known = peers_.find(member.id);
    if (member.id != context_.config.self && (known == peers_.end() || known->second.news.machine_version_max.is_zero()))
      names += (names.empty() ? "" : ", ") + member.name;
  }
  return names;
}

void Stewardship::raise_machine_version() {
  const MachineVersion in_force = std::max(context_.machine->meta().machine_version, version_proposed_);
  if (!context_.core.is_leader() || in_force >= context_.config.machine_version_max) return;
  const auto all = version_of_all();
  if (!all || *all <= in_force) return;
  if (proposals_.propose_ahead({context_.ports.batches.set_machine_version(*all)})) version_proposed_ = *all;
}

bool Stewardship::first_write_waits() const {
  if (context_.core.is_leader() && context_.core.membership().timeline.founding) return true;
  const MachineVersion in_force = std::max(context_.machine->meta().machine_version, version_proposed_);
  if (!context_.core.is_leader() || in_force >= context_.config.machine_version_max || !context_.machine->revision().is_zero())
    return false;
  return !version_of_all() && context_.now - leader_since_ < 3 * context_.config.election_timeout / 2;
}

}  // namespace conclave::engine
