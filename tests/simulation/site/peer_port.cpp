#include "site/peer_port.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "engine/engine_node.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {
namespace {

constexpr Duration link_silence_max = seconds(3);
constexpr Duration redial_pause_max = seconds(1);

}  // namespace

PeerPort::PeerPort(Site& site, ListedMachine& machine)
    : site_(site), machine_(machine), prng_(site.world.stream(8100 + machine.endpoint())) {}

void PeerPort::open(Index let_in_at) {
  const engine::Config& config = machine_.config();
  self_ = {config.cluster,
           0,
           config.self,
           engine::member_id(site_token, config.name),
           config.incarnation,
           config.name,
           machine_.listed().peer_address,
           let_in_at,
           machine_.members()};
  rules_.emplace(self_);
  machine_.while_serving(Duration(0), "peer port", [this] { look(); });
}

void PeerPort::close() {
  for (const auto& [id, peer] : std::exchange(peers_, {})) end_link(peer.link);
  for (const LinkPtr& link : std::exchange(accepted_, {})) end_link(link);
  rules_.reset();
}

void PeerPort::drop_link() {
  if (!accepted_.empty()) end_link(accepted_[prng_.below(accepted_.size())]);
}

std::map<MemberId, std::uint64_t> PeerPort::traffic() const {
  std::map<MemberId, std::uint64_t> counts;
  for (const LinkPtr& link : accepted_)
    if (!is_cut(*link)) counts[link->hello.member] = site_.world.steps();
  return counts;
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
  machine_.while_serving(milliseconds(40), "peer port", [this] { look(); });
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
  if (membership == rules_->membership()) return;
  rules_->set_members(membership);
  link_to_members();
}

void PeerPort::pass_ended() {
  if (rules_->expire_announcements(machine_.engine()->core().membership_index())) link_to_members();
}

void PeerPort::link_to_members() {
  std::map<MemberId, Peer> before = std::exchange(peers_, {});
  for (const auto& [id, member] : rules_->records()) {
    const auto known = before.find(member.id);
    if (known == before.end() || !peering::names_directory(known->second.record, member.incarnation)) {
      peers_.emplace(member.id, Peer{member});
      continue;
    }
    Peer& peer = peers_.insert(before.extract(known)).position->second;
    peer.record = member;
    const LinkPtr link = peer.link;
    if (link == nullptr || link->reached.is_zero() || rules_->check_link(id, link->reached)) continue;
    end_link(link);
    hang_up(link, false);
  }
  for (const auto& [id, peer] : before) {
    end_link(peer.link);
    machine_.deliver(engine::PeerClosed{id, false});
  }
  std::erase_if(accepted_, [&](const LinkPtr& link) {
    if (rules_->check_link(link->hello.member, link->hello.incarnation)) return false;
    end_link(link);
    return true;
  });
}

void PeerPort::dial(Peer& peer) {
  const protocol::PeerHello hello = rules_->hello_to(peer.record.id, now());
  ListedMachine* const found = site_.machine_at(rules_->address_to_dial(peer.record.id, peer.failures++));
  if (found == nullptr) return;
  ListedMachine& target = *found;
  const auto link = std::make_shared<Link>(Link{2 * ++site_.connections, this, &target.peers(), hello, site_.world.now(), {}});
  peer.link = link;
  site_.network.send_stream(link->stream, machine_.endpoint(), target.endpoint(), [link] { link->acceptor->greet(link); }, [] {});
}

void PeerPort::greet(const LinkPtr& link) {
  const protocol::PeerHello& hello = link->hello;
  if (!rules_) machine_.driver().on_called(hello);
  const peering::Greeting greeting = rules_ ? answer(hello) : peering::Greeting();
  const bool accepted = greeting.kind == peering::Greeting::Kind::link;
  if (accepted) {
    // A connection that the dialer has given up meanwhile ends when its reset arrives.
    const auto dialed = link->dialer->peers_.find(hello.expected_member);
    if (dialed == link->dialer->peers_.end() || dialed->second.link != link) end_link(link);
    std::erase_if(accepted_, [&](const LinkPtr& other) {
      const bool is_replaced = other->hello.member == hello.member && other->hello.incarnation != hello.incarnation;
      if (is_replaced) end_link(other);
      return is_replaced;
    });
    accepted_.push_back(link);
    peers_.at(hello.member).next_dial = {};
  }
  site_.network.send_stream(
      link->stream + 1, machine_.endpoint(), link->dialer->machine_.endpoint(),
      [link, welcome = greeting.welcome, accepted] { link->dialer->welcomed(link, welcome, accepted); }, [] {});
}

peering::Greeting PeerPort::answer(const protocol::PeerHello& hello) {
  const auto is_connected = [this](MemberId peer) {
    return std::ranges::any_of(accepted_, [&](const LinkPtr& link) { return link->hello.member == peer; });
  };
  peering::Greeting greeting = rules_->greet(hello, {.is_connected = is_connected}, now());
  if (greeting.shows_visitor) machine_.driver().on_visit(hello);
  if (greeting.rejection) machine_.driver().stop_engine(greeting.rejection->why, greeting.rejection->how);
  link_to_members();
  return greeting;
}

void PeerPort::welcomed(const LinkPtr& link, const std::optional<protocol::PeerWelcome>& welcome, bool accepted) {
  const auto found = peers_.find(link->hello.expected_member);
  if (found == peers_.end() || found->second.link != link) return;
  if (welcome) {
    const peering::Welcomed verdict = rules_->welcomed(link->acceptor->self_.address, link->hello, *welcome, now());
    if (verdict.rejection) machine_.driver().stop_engine(verdict.rejection->why, verdict.rejection->how);
    if (verdict.link && accepted) {
      link->reached = welcome->incarnation;
      found->second.pause = Peer{}.pause;
      found->second.failures = 0;
      return machine_.deliver(engine::PeerConnected{welcome->member, welcome->incarnation});
    }
  }
  end_link(link);
  hang_up(link, true);
}

void PeerPort::send(MemberId to, engine::PeerMessage message) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  const LinkPtr link = found->second.link;
  if (link == nullptr || link->reached.is_zero())
    return machine_.while_serving(Duration(0), "unreachable", [this, to] { machine_.deliver(engine::PeerUnreachable{to}); });
  std::string frame = wire_bytes_of(encoder_.encode(message));
  site_.world.trace().note("send", {machine_.endpoint(), link->acceptor->machine_.endpoint(), mix(0, frame)});
  const ListedMachine::Sender sender = machine_.as_sender();
  site_.network.send_stream(
      link->stream, machine_.endpoint(), link->acceptor->machine_.endpoint(),
      [link, sender, message = std::move(message), bytes = std::move(frame)] {
        const PeerPort& port = *link->acceptor;
        if (std::ranges::count(port.accepted_, link) != 0 && port.rules_->admits(sender.member, link->hello.incarnation, message))
          port.machine_.receive(sender, bytes);
      },
      [this, link] {
        if (std::erase(link->acceptor->accepted_, link) != 0) end_link(link);
      });
}

peering::MemberNow PeerPort::now() const { return peering::member_now(*machine_.engine()); }

bool PeerPort::is_cut(const Link& link) const {
  const Endpoint one = link.dialer->machine_.endpoint();
  const Endpoint other = link.acceptor->machine_.endpoint();
  return site_.network.is_cut(one, other) || site_.network.is_cut(other, one);
}

}  // namespace conclave::sim
