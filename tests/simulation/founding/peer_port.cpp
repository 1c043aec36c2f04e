#include "founding/peer_port.hpp"

#include <algorithm>

#include "conclave/raft/membership_change.hpp"
#include "engine/engine_node.hpp"
#include "founding/listed_machine.hpp"

namespace conclave::sim {
namespace {

constexpr Duration link_silence_max = seconds(3);
constexpr Duration redial_pause_max = seconds(1);

}  // namespace

PeerPort::PeerPort(Site& site, ListedMachine& machine)
    : site_(site), machine_(machine), prng_(site.world.stream(8100 + machine.endpoint())) {}

void PeerPort::open(Index let_in_at) {
  let_in_at_ = let_in_at;
  look();
}

void PeerPort::close() {
  for (const auto& [id, peer] : std::exchange(peers_, {})) end_link(peer.link);
  for (const LinkPtr& link : std::exchange(accepted_, {})) end_link(link);
  newcomers_.clear();
  membership_ = {};
}

void PeerPort::drop_link() {
  if (!accepted_.empty()) end_link(accepted_[prng_.below(accepted_.size())]);
}

void PeerPort::look() {
  const Instant now = site_.world.now();
  for (auto& [id, peer] : peers_) {
    const LinkPtr link = peer.link;
    if (link == nullptr) {
      if (now >= peer.next_dial) dial(peer);
    } else if (link->reached.is_zero() ? now - link->began > link_silence_max : is_cut(*link) && prng_.chance(1, 50)) {
      end_link(link);
      hang_up(link, false);
    }
  }
  machine_.after(milliseconds(40), "peer port", [this] { look(); });
}

void PeerPort::end_link(const LinkPtr& link) {
  if (link == nullptr) return;
  const bool cut = is_cut(*link);
  const Duration delay = prng_.between(microseconds(50), cut ? link_silence_max : Duration(milliseconds(2)));
  site_.world.after(delay, "link ends", [link, cut] {
    std::erase(link->acceptor->accepted_, link);
    link->dialer->hang_up(link, !cut);
  });
}

void PeerPort::hang_up(const LinkPtr& link, bool by_other_side) {
  const auto found = peers_.find(link->hello.expected_member);
  if (found == peers_.end() || found->second.link != link) return;
  Peer& peer = found->second;
  peer.link.reset();
  peer.next_dial = site_.world.now() + prng_.between(peer.pause / 2, peer.pause);
  peer.pause = std::min(2 * peer.pause, redial_pause_max);
  if (!link->reached.is_zero()) machine_.deliver(engine::PeerClosed{peer.record.id, by_other_side});
}

void PeerPort::set_members(const raft::Membership& membership) {
  if (membership == membership_) return;
  membership_ = membership;
  link_to_members();
}

void PeerPort::link_to_members() {
  std::vector<raft::Member> members = membership_.members;
  std::erase_if(newcomers_, [&](const Newcomer& newcomer) {
    const auto record = std::ranges::find(members, newcomer.record.id, &raft::Member::id);
    const bool known =
        record != members.end() && (record->incarnation.is_zero() || record->incarnation == newcomer.record.incarnation);
    return known || newcomer.since <= membership_index();
  });
  for (const Newcomer& newcomer : newcomers_) {
    std::erase_if(members, [&](const raft::Member& member) { return member.id == newcomer.record.id; });
    members.push_back(newcomer.record);
  }
  std::map<MemberId, Peer> before = std::exchange(peers_, {});
  for (const raft::Member& member : members) {
    if (member.id == machine_.config().self) continue;
    const auto known = before.find(member.id);
    if (known == before.end() ||
        !(known->second.record.incarnation.is_zero() || known->second.record.incarnation == member.incarnation)) {
      peers_.emplace(member.id, Peer{member});
      continue;
    }
    Peer& peer = peers_.insert(before.extract(known)).position->second;
    peer.record = member;
    const LinkPtr link = peer.link;
    if (link == nullptr || link->reached.is_zero() || member.incarnation.is_zero() || member.incarnation == link->reached) continue;
    end_link(link);
    hang_up(link, false);
  }
  for (const auto& [id, peer] : before) {
    end_link(peer.link);
    machine_.deliver(engine::PeerClosed{id, false});
  }
  std::erase_if(accepted_, [&](const LinkPtr& link) {
    const raft::Member* record = record_of(link->hello.member);
    if (record != nullptr && (record->incarnation.is_zero() || record->incarnation == link->hello.incarnation)) return false;
    end_link(link);
    return true;
  });
}

void PeerPort::dial(Peer& peer) {
  const protocol::OwnIdentity self = identity();
  protocol::PeerHello hello;
  hello.cluster = self.cluster;
  hello.member = self.member;
  hello.incarnation = self.incarnation;
  hello.expected_member = peer.record.id;
  hello.known_incarnation = peer.record.incarnation;
  hello.timeline = self.timeline;
  hello.restored_from = self.restored_from;
  if (own_record() != nullptr || let_in_at_ > membership_index()) {
    hello.name = machine_.listed().name;
    hello.address = machine_.listed().peer_address;
    hello.membership_index = own_record() != nullptr ? membership_index() : let_in_at_;
  }
  ListedMachine& target = site_.machine_at(peer.record.peer_address);
  const auto link = std::make_shared<Link>(Link{2 * ++site_.connections, this, &target.peers(), hello, site_.world.now(), {}});
  peer.link = link;
  site_.network.send_stream(
      link->stream, machine_.endpoint(), target.endpoint(), [link] { link->acceptor->greet(link); }, [] {});
}

void PeerPort::greet(const LinkPtr& link) {
  const protocol::PeerHello& hello = link->hello;
  std::optional<protocol::PeerWelcome> answer;
  bool accepted = false;
  if (machine_.engine() == nullptr) {
    machine_.start().on_called();
  } else {
    check_for_older_history(hello);
    meet(hello);
    const raft::Member* record = record_of(hello.member);
    const auto verdict = protocol::judge(hello, identity(), record != nullptr ? record->incarnation : Incarnation());
    const bool lost = record != nullptr && !record->incarnation.is_zero() && record->incarnation != hello.incarnation;
    const bool wrong_member = verdict ? record == nullptr : verdict.error().code == Errc::wrong_member;
    accepted = verdict.has_value() && record != nullptr;
    if (accepted || (hello.cluster == identity().cluster && lost) || (wrong_member && was_removed(hello))) answer = welcome(hello);
  }
  if (accepted) {
    // A connection that the dialer has given up meanwhile ends when its reset arrives.
    const auto dialed = link->dialer->peers_.find(hello.expected_member);
    if (dialed == link->dialer->peers_.end() || dialed->second.link != link) end_link(link);
    std::erase_if(accepted_, [&](const LinkPtr& other) {
      return other->hello.member == hello.member && other->hello.incarnation != hello.incarnation;
    });
    accepted_.push_back(link);
    peers_.at(hello.member).next_dial = {};
  }
  site_.network.send_stream(
      link->stream + 1, machine_.endpoint(), link->dialer->machine_.endpoint(),
      [link, answer, accepted] { link->dialer->welcomed(link, answer, accepted); }, [] {});
}

void PeerPort::meet(const protocol::PeerHello& hello) {
  const bool later = hello.membership_index > membership_index() && !hello.address.empty();
  if (hello.cluster != identity().cluster || !later || is_other_timeline(hello.timeline)) return;
  if (const raft::Member* record = record_of(hello.member)) {
    const bool replaced = !record->incarnation.is_zero() && record->incarnation != hello.incarnation;
    const bool same_history = hello.timeline == identity().timeline || hello.timeline == membership_.timeline.id ||
                              hello.known_incarnation == identity().incarnation;
    if (!replaced || hello.timeline.is_zero() || !same_history) return;
  }
  std::erase_if(newcomers_, [&](const Newcomer& newcomer) { return newcomer.record.id == hello.member; });
  newcomers_.push_back({{hello.member, hello.incarnation, hello.name, hello.address, ""}, hello.membership_index});
  link_to_members();
}

void PeerPort::check_for_older_history(const protocol::PeerHello& hello) {
  if (hello.known_incarnation.is_zero() || hello.known_incarnation == identity().incarnation) return;
  const raft::Member* caller = record_of(hello.member);
  if (caller == nullptr || !caller->incarnation.is_zero() || !raft::is_voter(membership_, caller->id)) return;
  const raft::Timeline& own = membership_.timeline;
  const bool founded_here = own.restored_from.is_zero() && (own.founding || (!own.id.is_zero() && !own.adopted));
  if (founded_here && (own.id.is_zero() || hello.timeline != own.id)) machine_.disown("older history");
}

protocol::PeerWelcome PeerPort::welcome(const protocol::PeerHello& hello) const {
  const protocol::OwnIdentity self = identity();
  const raft::Core& core = machine_.engine()->core();
  const raft::Member* record = record_of(hello.member);
  protocol::PeerWelcome answer;
  answer.cluster = self.cluster;
  answer.member = self.member;
  answer.incarnation = self.incarnation;
  answer.known_incarnation = record != nullptr ? record->incarnation : Incarnation();
  answer.removed = was_removed(hello);
  answer.timeline = self.timeline;
  answer.restored_from = self.restored_from;
  answer.membership_index = membership_index();
  if (!hello.inquiry) return answer;
  const bool connected = std::ranges::any_of(accepted_, [&](const LinkPtr& link) { return link->hello.member == hello.member; });
  answer.report = engine::report_to(hello.member, membership_, core.is_leader() && core.membership_committed(), connected);
  return answer;
}

void PeerPort::welcomed(const LinkPtr& link, const std::optional<protocol::PeerWelcome>& answer, bool accepted) {
  const auto found = peers_.find(link->hello.expected_member);
  if (found == peers_.end() || found->second.link != link) return;
  if (answer) {
    const bool of_us = answer->cluster == link->hello.cluster;
    const bool fits = protocol::judge(*answer, link->hello).has_value();
    if (of_us && answer->removed && !is_other_timeline(answer->timeline)) {
      machine_.disown("removed");
    } else if (!fits) {
      if (of_us) check_own_directory(*answer);
    } else if (accepted) {
      link->reached = answer->incarnation;
      found->second.pause = Peer{}.pause;
      return machine_.deliver(engine::PeerConnected{answer->member, answer->incarnation});
    }
  }
  end_link(link);
  hang_up(link, true);
}

void PeerPort::check_own_directory(const protocol::PeerWelcome& answer) {
  const protocol::OwnIdentity own = identity();
  const raft::Member* peer = record_of(answer.member);
  if (peer == nullptr || answer.known_incarnation.is_zero() || answer.known_incarnation == own.incarnation) return;
  const bool same_timeline = !answer.timeline.is_zero() && answer.timeline == own.timeline;
  if (!same_timeline && !peer->incarnation.is_zero() && peer->incarnation != answer.incarnation) return;
  if (is_other_timeline(answer.timeline)) return machine_.disown("older history");
  const raft::Member* self = own_record();
  const Index admitted = self != nullptr && self->incarnation == own.incarnation ? membership_index() : let_in_at_;
  const bool peer_is_behind = !answer.membership_index.is_zero() && answer.membership_index < admitted;
  if (!peer_is_behind) machine_.disown("other directory");
}

void PeerPort::send(MemberId to, engine::PeerMessage message) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  const LinkPtr link = found->second.link;
  if (link == nullptr || link->reached.is_zero())
    return machine_.after(Duration(0), "unreachable", [this, to] { machine_.deliver(engine::PeerUnreachable{to}); });
  std::string frame = wire_bytes_of(encoder_.encode(message));
  site_.world.trace().note("send", {machine_.endpoint(), link->acceptor->machine_.endpoint(), mix(0, frame)});
  const ListedMachine::Sender sender = machine_.as_sender();
  site_.network.send_stream(
      link->stream, machine_.endpoint(), link->acceptor->machine_.endpoint(),
      [link, sender, bytes = std::move(frame)] {
        if (std::ranges::count(link->acceptor->accepted_, link) != 0) link->acceptor->machine_.receive(sender, bytes);
      },
      [this, link] {
        if (std::erase(link->acceptor->accepted_, link) != 0) end_link(link);
      });
}

const raft::Member* PeerPort::record_of(MemberId member) const {
  const auto found = peers_.find(member);
  return found == peers_.end() ? nullptr : &found->second.record;
}

const raft::Member* PeerPort::own_record() const {
  const auto found = std::ranges::find(membership_.members, machine_.config().self, &raft::Member::id);
  return found == membership_.members.end() ? nullptr : &*found;
}

protocol::OwnIdentity PeerPort::identity() const {
  const engine::Config& config = machine_.config();
  const raft::Timeline& timeline = machine_.engine()->timeline();
  return {config.cluster, 0, config.self, config.incarnation, timeline.id, timeline.restored_from};
}

Index PeerPort::membership_index() const { return machine_.engine()->core().membership_index(); }

bool PeerPort::is_other_timeline(TimelineId timeline) const {
  const TimelineId own = identity().timeline;
  return !timeline.is_zero() && !own.is_zero() && timeline != own;
}

bool PeerPort::is_cut(const Link& link) const {
  const Endpoint one = link.dialer->machine_.endpoint();
  const Endpoint other = link.acceptor->machine_.endpoint();
  return site_.network.is_cut(one, other) || site_.network.is_cut(other, one);
}

bool PeerPort::was_removed(const protocol::PeerHello& hello) const {
  return !hello.address.empty() && machine_.engine()->core().membership_committed() &&
         membership_index() > hello.membership_index && record_of(hello.member) == nullptr;
}

}  // namespace conclave::sim
