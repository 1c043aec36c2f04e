// Who the peers are, and the dialling side of the handshake.
#include "conclave/peering/peers.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "mutants.hpp"

namespace conclave::peering {

void Peers::set_members(raft::Membership membership) {
  membership_ = std::move(membership);
  update_records();
}

/// An announcement stays until the log has reached it, because the memberships on the way there may have older addresses.
bool Peers::expire_announcements(Index membership) {
  if (std::erase_if(announced_, [&](const auto& announcement) { return announcement.second.since <= membership; }) == 0)
    return false;
  update_records();
  return true;
}

void Peers::update_records() {
  const auto before = std::exchange(records_, {});
  for (const raft::Member& member : membership_.members)
    if (member.id != self_.id) records_.try_emplace(member.id, member);
  for (auto& [id, announcement] : announced_) {
    const raft::Member* record = record_of(id);
    if (record != nullptr && names_directory(*record, announcement.record.incarnation)) announcement.is_recorded = true;
    if (!announcement.is_recorded) records_[id] = announcement.record;
  }
  for (const auto& [id, member] : before)
    if (!records_.contains(id)) former_names_[id] = member.name;
  std::erase_if(found_as_listed_,
                [&](MemberId id) { return !records_.contains(id) || records_.at(id).peer_address != before.at(id).peer_address; });
  CONCLAVE_ASSERT(!records_.contains(self_.id));
}

std::string Peers::describe_stranger(MemberId id, const std::string& claimed_name) const {
  const auto former = former_names_.find(id);
  const std::string& name = former == former_names_.end() ? claimed_name : former->second;
  return "member " + to_string(id) + (name.empty() ? "" : " (" + name + ")");
}

const raft::Member* Peers::record_of(MemberId peer) const {
  const auto found = records_.find(peer);
  return found == records_.end() ? nullptr : &found->second;
}

const raft::Member* Peers::in_membership(MemberId member) const {
  const auto found = std::ranges::find(membership_.members, member, &raft::Member::id);
  return found == membership_.members.end() ? nullptr : &*found;
}

/// The likeliest comes first. Each was chosen by an operator: a peer cannot name an address that no membership has, or a clone of
/// its directory would draw links to itself.
std::vector<std::string> Peers::addresses_of(const raft::Member& peer) const {
  if (mutants::dial_recorded_only) return {peer.peer_address};
  std::vector<std::string> addresses;
  const auto add = [&](const std::string& address) {
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(address);
  };
  const auto listed = std::ranges::find(self_.listed, peer.name, &ListedMember::name);
  if (listed != self_.listed.end() && found_as_listed_.contains(peer.id)) add(listed->peer_address);
  if (const auto announced = announced_.find(peer.id); announced != announced_.end()) add(announced->second.record.peer_address);
  add(peer.peer_address);
  if (listed != self_.listed.end()) add(listed->peer_address);
  return addresses;
}

std::string Peers::address_to_dial(MemberId peer, std::size_t failures) const {
  CONCLAVE_ASSERT(records_.contains(peer));
  const std::vector<std::string> addresses = addresses_of(records_.at(peer));
  return addresses[failures % addresses.size()];
}

protocol::PeerHello Peers::hello_to(MemberId peer, const MemberNow& now) const {
  CONCLAVE_ASSERT(records_.contains(peer));
  protocol::PeerHello hello;
  hello.cluster = self_.cluster;
  hello.token_hash = self_.token_hash;
  hello.member = self_.id;
  hello.incarnation = self_.incarnation;
  hello.expected_member = peer;
  hello.known_incarnation = records_.at(peer).incarnation;
  hello.machine_version_max = mvcc::machine_version_max;
  hello.has_entries = now.has_entries;
  hello.timeline = now.timeline;
  hello.restored_from = now.restored_from;
  if (const raft::Member* own = in_membership(self_.id)) {
    hello.name = own->name;
    hello.address = own->peer_address;
    hello.membership_index = now.membership;
  } else if (self_.let_in_at > now.membership) {
    hello.name = self_.name;
    hello.address = self_.address;
    hello.membership_index = self_.let_in_at;
  }
  return hello;
}

Welcomed Peers::welcomed(const std::string& address, const protocol::PeerHello& sent, const protocol::PeerWelcome& welcome,
                         const MemberNow& now) {
  const bool is_expected =
      welcome.cluster == sent.cluster && welcome.token_hash == sent.token_hash && welcome.member == sent.expected_member;
  if (is_expected && welcome.removed && !is_other_timeline(welcome.timeline, now)) {
    const Error why{Errc::wrong_member, "this member was removed from the cluster or replaced"};
    return {fail(why), Rejection{Disowned::removed, why}};
  }
  if (const auto verdict = protocol::judge(welcome, sent); !verdict)
    return {verdict, is_expected ? rejection_in(welcome, verdict.error(), now) : std::nullopt};
  // The membership may have changed since the hello was sent.
  if (auto current = check_link(welcome.member, welcome.incarnation); !current) return {std::move(current)};
  const raft::Member& peer = records_.at(welcome.member);
  if (welcome.machine_version_max < mvcc::machine_version_min) return {fail(too_old(peer.name))};
  found_as_listed_.erase(peer.id);
  if (address != peer.peer_address && std::ranges::count(self_.listed, address, &ListedMember::peer_address) != 0)
    found_as_listed_.insert(peer.id);
  return {};
}

Result<void> Peers::check_link(MemberId peer, Incarnation incarnation) const {
  const raft::Member* record = record_of(peer);
  if (record == nullptr) return fail(Errc::wrong_member, describe_stranger(peer) + " was removed");
  if (!names_directory(*record, incarnation))
    return fail(Errc::wrong_member, "member " + record->name + " is registered with another data directory");
  return {};
}

/// A member that rejoins keeps its id, but its new directory knows nothing of the votes and entries of the old one. A member whose
/// log ends before that replacement may follow the new directory and vote for it, but must not count it towards an old quorum.
bool Peers::admits(MemberId from, Incarnation incarnation, const engine::PeerMessage& message) const {
  const raft::Member* named = in_membership(from);
  const auto* raft = std::get_if<raft::Message>(&message);
  if (raft == nullptr || named == nullptr || names_directory(*named, incarnation) || mutants::count_other_directory) return true;
  return std::holds_alternative<raft::VoteRequest>(*raft) || std::holds_alternative<raft::AppendRequest>(*raft) ||
         std::holds_alternative<raft::Heartbeat>(*raft) || std::holds_alternative<raft::SnapshotChunk>(*raft);
}

}  // namespace conclave::peering
