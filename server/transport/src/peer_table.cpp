#include "peer_table.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/engine/start_plan.hpp"

namespace conclave::transport {
namespace {

constexpr Duration unreachable_interval = milliseconds(50);
constexpr std::ptrdiff_t connections_per_peer_max = 4;

/// These are small, decide elections and leases, and do not depend on what was sent before.
bool is_urgent(const engine::PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  if (raft == nullptr) return false;
  return std::holds_alternative<raft::VoteRequest>(*raft) || std::holds_alternative<raft::VoteReply>(*raft) ||
         std::holds_alternative<raft::Heartbeat>(*raft) || std::holds_alternative<raft::HeartbeatReply>(*raft);
}

/// Entries and their acknowledgements go before the answers to clients. News of a commit go behind the answers that follow from it:
/// the next entries bring it along, too.
Outbox::Order order_of(const engine::PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  const auto* append = raft == nullptr ? nullptr : std::get_if<raft::AppendRequest>(raft);
  return append != nullptr && append->entries.empty() ? Outbox::Order::last : Outbox::Order::entries;
}

bool is_bulk(const engine::PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  const auto* chunk = raft == nullptr ? nullptr : std::get_if<raft::SnapshotChunk>(raft);
  return chunk != nullptr && !chunk->bytes.empty();
}

}  // namespace

void PeerTable::accept(asio::ip::tcp::socket socket) {
  ++hub_.counters.accepted;
  Stream stream(std::move(socket), tls_ == nullptr ? nullptr : tls_->accepting());
  if (accepted_.size() >= hub_.config.limits.peer_connections_max) {
    hub_.refused(Refusal::too_many, "peer", stream.remote(), "limit of " + std::to_string(accepted_.size()) + " connections reached");
    return stream.close();
  }
  auto link = std::make_shared<PeerInLink>(hub_, *this, std::move(stream));
  accepted_.push_back(link);
  hub_.counters.peer_connections = accepted_.size();
  link->start();
}

void PeerTable::forget(const PeerInLink* link) {
  std::erase_if(accepted_, [link](const std::shared_ptr<PeerInLink>& other) { return other.get() == link; });
  hub_.counters.peer_connections = accepted_.size();
}

void PeerTable::close_all(const Error& why) {
  for (auto& [id, peer] : peers_) {
    peer.main->stop();
    peer.bulk->stop();
  }
  const auto accepted = accepted_;  // closing takes each from the list
  for (const auto& link : accepted) link->close(why);
}

// --- The engine's side
// ----------------------------------------------------------------------------------------------------------------

void PeerTable::send(MemberId to, engine::PeerMessage message) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  PeerLane& lane = is_bulk(message) ? *found->second.bulk : *found->second.main;
  lane.send(hub_.peer_encoder.encode(message), {.urgent = is_urgent(message), .order = order_of(message)});
}

void PeerTable::set_members(const raft::Membership& membership) {
  if (membership == membership_) return;
  membership_ = membership;
  log_members();
  link_to_members();
}

void PeerTable::link_to_members() {
  std::vector<raft::Member> members = membership_.members;
  std::erase_if(newcomers_, [&](const Newcomer& newcomer) {
    const auto record = std::ranges::find(members, newcomer.record.id, &raft::Member::id);
    const bool known = record != members.end() && (record->incarnation.is_zero() || record->incarnation == newcomer.record.incarnation);
    return known || newcomer.since <= hub_.member.membership;
  });
  for (const Newcomer& newcomer : newcomers_) {
    std::erase_if(members, [&](const raft::Member& member) { return member.id == newcomer.record.id; });
    members.push_back(newcomer.record);
  }
  std::map<MemberId, Peer> before = std::exchange(peers_, {});
  for (const raft::Member& member : members) {
    if (member.id == hub_.config.self) continue;
    const auto known = before.find(member.id);
    if (known != before.end() && known->second.record == member) {
      peers_.insert(before.extract(known));
      continue;
    }
    // One whose directory is known by now, or that is to move, is the same peer on the same link.
    if (known != before.end() &&
        (known->second.record.incarnation.is_zero() || known->second.record.incarnation == member.incarnation)) {
      auto node = before.extract(known);
      node.mapped().record = member;
      node.mapped().main->renew(member);
      node.mapped().bulk->renew(member);
      peers_.insert(std::move(node));
      continue;
    }
    Peer peer{member,
              std::make_shared<PeerLane>(hub_, *this, member, PeerLane::Kind::main),
              std::make_shared<PeerLane>(hub_, *this, member, PeerLane::Kind::bulk),
              {}};
    peers_.emplace(member.id, peer);
    hub_.counters.peers.try_emplace(member.id);
    peer.main->start();
  }
  for (auto& [id, peer] : before) {
    peer.main->stop();
    peer.bulk->stop();
    if (!peers_.contains(id)) hub_.counters.peers.erase(id);
    hub_.emit(engine::PeerClosed{id, false});
  }
  remove_strangers();
}

void PeerTable::log_members() const {
  std::string names;
  std::uint64_t known = 0;
  for (const raft::Member& member : membership_.members) {
    names += (names.empty() ? "" : ",") + member.name;
    known += member.incarnation.is_zero() ? 0U : 1U;
  }
  hub_.log.info("members", {{"names", names}, {"with_known_directory", known}});
}

void PeerTable::remove_strangers() {
  const auto accepted = accepted_;
  for (const auto& link : accepted) {
    if (!link->is_established() || link->member().is_zero()) continue;
    const auto record = record_of(link->member());
    const bool other = record && !record->incarnation.is_zero() && record->incarnation != link->incarnation();
    if (record && !other) continue;
    const Error why{Errc::wrong_member, record ? "the member is registered with another data directory" : "the member was removed"};
    link->refuse(Refusal::wrong_member, why.context, why);
  }
}

// --- The links' side
// ------------------------------------------------------------------------------------------------------------------

std::optional<raft::Member> PeerTable::record_of(MemberId member) const {
  const auto found = peers_.find(member);
  if (found == peers_.end()) return std::nullopt;
  return found->second.record;
}

void PeerTable::lane_up(MemberId peer, Incarnation incarnation) { hub_.emit(engine::PeerConnected{peer, incarnation}); }

void PeerTable::lane_down(MemberId peer, bool by_other_side) { hub_.emit(engine::PeerClosed{peer, by_other_side}); }

void PeerTable::dropped(MemberId peer) {
  ++hub_.counters.peer_frames_dropped;
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  ++hub_.counters.peers[peer].send_failures;
  const Instant now = Hub::now();
  if (now - found->second.told_unreachable < unreachable_interval) return;
  found->second.told_unreachable = now;
  hub_.emit(engine::PeerUnreachable{peer});
}

void PeerTable::disowned(Disowned how, const Error& why) {
  if (disowned_) disowned_(how, why);
}

MemberId PeerTable::id_of_inquirer(const protocol::PeerHello& hello) const {
  const auto& members = membership_.members;
  const auto named = std::ranges::find(members, hello.name, &raft::Member::name);
  if (named != members.end()) return named->id;
  const auto addressed = std::ranges::find(members, hello.address, &raft::Member::peer_address);
  const bool expected = addressed != members.end() && engine::is_nameless(*addressed);
  return expected && hub_.member.machine_version >= engine::stable_ids_since ? addressed->id : hello.member;
}

PeerReport PeerTable::report_to(MemberId asker) const {
  const bool leads = hub_.member.leader == hub_.config.self && hub_.member.membership_committed;
  const bool connected = std::ranges::any_of(accepted_, [asker](const auto& link) { return link->member() == asker; });
  return engine::report_to(asker, membership_, leads, connected);
}

const raft::Member* PeerTable::own_record() const {
  const auto found = std::ranges::find(membership_.members, hub_.config.self, &raft::Member::id);
  return found == membership_.members.end() ? nullptr : &*found;
}

void PeerTable::meet(const protocol::PeerHello& hello) {
  const Config& config = hub_.config;
  const bool of_us = hello.cluster == config.cluster && hello.token_hash == config.token_hash && hello.member != config.self;
  const bool later = hello.membership_index > hub_.member.membership && !hello.address.empty();
  if (hello.probe || !of_us || !later || is_other_timeline(hello.timeline) || newcomers_.size() >= protocol::members_max) return;
  if (const auto record = record_of(hello.member)) {
    // It was replaced while this member was away. Its later index proves that only within one history: it has the timeline that
    // this member has applied or has in its log, or it has recorded this member's directory.
    const bool replaced = !record->incarnation.is_zero() && record->incarnation != hello.incarnation;
    const bool same_history = hello.timeline == hub_.member.timeline || hello.timeline == membership_.timeline.id ||
                              hello.known_incarnation == config.incarnation;
    if (!replaced || hello.timeline.is_zero() || !same_history) return;
  }
  std::erase_if(newcomers_, [&](const Newcomer& newcomer) { return newcomer.record.id == hello.member; });
  newcomers_.push_back({{hello.member, hello.incarnation, hello.name, hello.address, ""}, hello.membership_index});
  link_to_members();
}

void PeerTable::heard_from(MemberId peer, const std::shared_ptr<PeerInLink>& link) {
  // A member that came back with another data directory: what it said before is over.
  const auto accepted = accepted_;
  for (const auto& other : accepted) {
    if (other != link && other->member() == peer && other->incarnation() != link->incarnation()) other->close(std::nullopt);
  }
  make_room(peer);
  if (const auto found = peers_.find(peer); found != peers_.end()) found->second.main->hurry();
}

void PeerTable::make_room(MemberId peer) {
  const auto of_peer = [peer](const std::shared_ptr<PeerInLink>& link) { return link->member() == peer; };
  while (std::ranges::count_if(accepted_, of_peer) > connections_per_peer_max) {
    const auto oldest = *std::ranges::find_if(accepted_, of_peer);
    oldest->close(std::nullopt);
  }
}

}  // namespace conclave::transport
