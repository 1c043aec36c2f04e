// The accepting side of the handshake.
#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/peering/inquiry.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "conclave/peering/peers.hpp"

namespace conclave::peering {
namespace {

Error wrong_certificate(const std::string& name, const std::string& address) {
  return {Errc::wrong_member, "the certificate is not valid for " + address + ", the peer address of " + name};
}

/// The probes of 0.6.0 name no machine version, and look like those of earlier releases. So all of them get an answer, which also
/// keeps an old machine from bootstrapping a cluster beside this one. Such a machine is refused when it asks for a link.
bool is_too_old(const protocol::PeerHello& hello) {
  return hello.machine_version_max < mvcc::machine_version_min && !(hello.probe && hello.machine_version_max.is_zero());
}

}  // namespace

Greeting Peers::greet(protocol::PeerHello hello, const Reception& reception, const MemberNow& now) {
  const bool is_called_by_name = hello.probe && !hello.expected_member.is_zero() && hello.expected_member == self_.id_of_name;
  if (is_called_by_name) hello.expected_member = self_.id;
  Greeting greeting = hello.probe && hello.inquiry   ? answer_inquiry(hello, reception, now)
                      : reception.waiting != nullptr ? turn_away(hello)
                                                     : answer_member(hello, reception, now);
  if (is_too_old(hello) && hello.token_hash == self_.token_hash) {
    // What the call shows still counts: that a cluster exists, or that this member was founded in the place of one.
    greeting.kind = Greeting::Kind::refuse;
    greeting.welcome.reset();
    greeting.refusal = too_old(hello.name.empty() ? "member " + to_string(hello.member) : hello.name);
  }
  if (greeting.welcome && is_called_by_name) greeting.welcome->member = self_.id_of_name;
  // A member that has lost its directory may also have lost its token: after an import, its options have etcd's.
  const bool may_be_peer = hello.token_hash == self_.token_hash || greeting.kind == Greeting::Kind::wait;
  greeting.shows_visitor = greeting.kind != Greeting::Kind::link && may_be_peer && !hello.name.empty() && !hello.address.empty() &&
                           reception.is_certified_for(hello.address);
  return greeting;
}

protocol::OwnIdentity Peers::identity(const MemberNow& now) const {
  return {self_.cluster, self_.token_hash, self_.id, self_.incarnation, now.timeline, now.restored_from};
}

/// The caller need not be a member. It proves as much as one does: the token, and a certificate for its address.
Greeting Peers::answer_inquiry(protocol::PeerHello hello, const Reception& reception, const MemberNow& now) const {
  hello.member = id_of_inquirer(hello);
  if (const auto version = protocol::judge(hello, identity(now), Incarnation()); !version) return {.refusal = version.error()};
  if (!reception.is_certified_for(hello.address)) return {.refusal = wrong_certificate(hello.name, hello.address)};
  protocol::PeerWelcome welcome = welcome_for(hello, now);
  const bool leads = now.leader == self_.id && now.membership_committed;
  welcome.report = reception.waiting != nullptr ? *reception.waiting
                                                : report_to(hello.member, membership_, leads, reception.is_connected(hello.member));
  welcome.term = now.term;
  welcome.parent_cluster = membership_.timeline.parent_cluster;
  welcome.parent_timeline = membership_.timeline.parent;
  return {Greeting::Kind::probe, std::move(welcome)};
}

/// The id of the record that the caller has or is expected for. The caller itself knows only its name and address.
MemberId Peers::id_of_inquirer(const protocol::PeerHello& hello) const {
  const auto& members = membership_.members;
  const auto named = std::ranges::find(members, hello.name, &raft::Member::name);
  if (named != members.end()) return named->id;
  const auto addressed = std::ranges::find(members, hello.address, &raft::Member::peer_address);
  const bool is_expected = addressed != members.end() && engine::is_nameless(*addressed);
  return is_expected ? addressed->id : hello.member;
}

Greeting Peers::turn_away(const protocol::PeerHello& hello) const {
  return {.kind = Greeting::Kind::wait,
          .refusal = {Errc::no_leader, self_.name + " is waiting to start"},
          .shows_cluster = !hello.probe && hello.token_hash == self_.token_hash && hello.expected_member == self_.id};
}

Greeting Peers::answer_member(const protocol::PeerHello& hello, const Reception& reception, const MemberNow& now) {
  Greeting greeting;
  // Only a caller with the certificate of a founder may stop this member.
  if (check_caller(hello, reception)) greeting.rejection = rejection_in(hello, now);
  if (!hello.address.empty() && reception.is_certified_for(hello.address)) note_announcement(hello, now);
  greeting.welcome = welcome_for(hello, now);
  const Incarnation recorded = greeting.welcome->known_incarnation;
  const auto verdict =
      protocol::judge(hello, identity(now), recorded).and_then([&](std::uint16_t) { return check_caller(hello, reception); });
  if (verdict) {
    greeting.kind = hello.probe ? Greeting::Kind::probe : Greeting::Kind::link;
    return greeting;
  }
  greeting.refusal = verdict.error();
  // The welcome tells a former member that it was removed, or which other data directory the cluster knows.
  const bool is_replaced = hello.cluster == self_.cluster && hello.token_hash == self_.token_hash && !recorded.is_zero() &&
                           recorded != hello.incarnation;
  const bool is_removed = verdict.error().code == Errc::wrong_member && greeting.welcome->removed;
  if (!is_replaced && !is_removed) greeting.welcome.reset();
  return greeting;
}

Result<void> Peers::check_caller(const protocol::PeerHello& hello, const Reception& reception) const {
  const raft::Member* record = record_of(hello.member);
  if (record == nullptr) return fail(Errc::wrong_member, describe_stranger(hello.member, hello.name) + " is not in the membership");
  if (std::ranges::any_of(addresses_of(*record), reception.is_certified_for)) return {};
  return fail(wrong_certificate(record->name, record->peer_address));
}

/// The caller may have joined, rejoined or moved later than this member's log shows. It is believed until the log has caught up:
/// otherwise a leader could not bring a member up to date that cannot reply to it.
void Peers::note_announcement(const protocol::PeerHello& hello, const MemberNow& now) {
  const bool is_peer = hello.cluster == self_.cluster && hello.token_hash == self_.token_hash && hello.member != self_.id;
  if (hello.probe || !is_peer || hello.membership_index <= now.membership || is_other_timeline(hello.timeline, now)) return;
  if (is_too_old(hello)) return;
  // The only voter cannot lag. Its disk was rolled back, and its log must not be mixed with the caller's. A member that
  // rejoins does lag, while it replays the time in which its former directory was the only voter.
  const raft::Member* own = in_membership(self_.id);
  if (own != nullptr && own->incarnation == self_.incarnation && membership_.voters == std::vector{self_.id}) return;
  if (!announced_.contains(hello.member) && announced_.size() >= protocol::members_max) return;
  if (const raft::Member* record = record_of(hello.member); record != nullptr && !names_directory(*record, hello.incarnation)) {
    // A later index proves a replacement only within one history: the caller has the timeline that this member has applied or has
    // in its log, or it has recorded this member's directory.
    const bool is_same_history =
        hello.timeline == now.timeline || hello.timeline == membership_.timeline.id || hello.known_incarnation == self_.incarnation;
    if (hello.timeline.is_zero() || !is_same_history) return;
  }
  announced_[hello.member] = {{hello.member, hello.incarnation, hello.name, hello.address, ""}, hello.membership_index};
  update_records();
}

protocol::PeerWelcome Peers::welcome_for(const protocol::PeerHello& hello, const MemberNow& now) const {
  const raft::Member* record = record_of(hello.member);
  protocol::PeerWelcome welcome;
  welcome.features = hello.features & protocol::features_known;
  welcome.cluster = self_.cluster;
  welcome.token_hash = self_.token_hash;
  welcome.member = self_.id;
  welcome.incarnation = self_.incarnation;
  welcome.known_incarnation = record != nullptr ? record->incarnation : Incarnation();
  welcome.machine_version_max = mvcc::machine_version_max;
  welcome.has_entries = now.has_entries;
  // The caller is in an older membership, and not in this committed one.
  welcome.removed =
      record == nullptr && !hello.address.empty() && now.membership_committed && now.membership > hello.membership_index;
  welcome.timeline = now.timeline;
  welcome.restored_from = now.restored_from;
  welcome.membership_index = now.membership;
  return welcome;
}

}  // namespace conclave::peering
