#include "engine/peer_mesh.hpp"

#include "engine/engine_node.hpp"

namespace conclave::sim {

bool PeerMesh::reachable(MemberId one, MemberId other) const {
  return !shared_.network.is_cut(one.value(), other.value()) && !shared_.network.is_cut(other.value(), one.value());
}

void PeerMesh::look() {
  for (auto one = shared_.nodes.begin(); one != shared_.nodes.end(); ++one) {
    for (auto other = std::next(one); other != shared_.nodes.end(); ++other) {
      look_at(*one->second, *other->second);
      look_at(*other->second, *one->second);
    }
  }
  shared_.world.after(milliseconds(100), "links", [this] { look(); });
}

bool PeerMesh::dial(EngineNode& from, EngineNode& to) {
  if (!from.peers().records().contains(to.id())) return false;
  const std::string address = from.peers().address_to_dial(to.id(), failures_[{from.id(), to.id()}]++);
  if (address != to.address() || !reachable(from.id(), to.id())) return false;
  const peering::MemberNow now = peering::member_now(*from.engine());
  const protocol::PeerHello hello = from.peers().hello_to(to.id(), now);
  const peering::Greeting greeting = to.peers().greet(hello, {}, peering::member_now(*to.engine()));
  require(!greeting.rejection, [&] { return "there is only one history, but " + greeting.rejection->why.context; });
  if (!greeting.welcome) return false;
  const peering::Welcomed verdict = from.peers().welcomed(address, hello, *greeting.welcome, now);
  if (verdict.rejection && !from.is_paused() && !to.is_paused()) from.on_rejected(*verdict.rejection);
  return verdict.link && greeting.kind == peering::Greeting::Kind::link;
}

void PeerMesh::look_at(EngineNode& from, EngineNode& to) {
  if (!from.is_up() || !to.is_up()) return;
  const Pair pair(from.id(), to.id());
  if (!links_.contains(pair)) {
    if (closing_.contains(pair) || closing_.contains({to.id(), from.id()}) || !dial(from, to)) return;
    links_[pair] = ++made_;
    failures_.erase(pair);
    return from.deliver(engine::PeerConnected{to.id(), to.config().incarnation});
  }
  const bool wanted = from.accepts(to) && to.accepts(from);
  if (wanted && reachable(from.id(), to.id())) {
    silent_since_.erase(pair);
    return;
  }
  const auto [since, fresh] = silent_since_.emplace(pair, shared_.world.now());
  if (wanted && (fresh || shared_.world.now() - since->second < seconds(2))) return;
  links_.erase(pair);
  silent_since_.erase(pair);
  from.deliver(engine::PeerClosed{to.id(), false});
}

void PeerMesh::ended(MemberId member) {
  std::erase_if(links_, [&](const auto& link) { return link.first.first == member; });
  std::erase_if(silent_since_, [&](const auto& link) { return link.first.first == member || link.first.second == member; });
  for (const auto& [other, node] : shared_.nodes) {
    if (links_.erase({other, member}) == 0) continue;
    const bool heard = !shared_.network.is_cut(member.value(), other.value());
    const Duration after = heard ? prng_.between(microseconds(50), milliseconds(2)) : Duration(seconds(2));
    closing_.insert({other, member});
    shared_.world.after(after, "reset", [this, it = node.get(), member, heard] {
      closing_.erase({it->id(), member});
      it->deliver(engine::PeerClosed{member, heard});
    });
  }
}

void PeerMesh::close(MemberId one, MemberId other) {
  for (const auto& [from, to] : {Pair(one, other), Pair(other, one)})
    if (links_.erase({from, to}) != 0) shared_.nodes.at(from)->deliver(engine::PeerClosed{to, true});
}

}  // namespace conclave::sim
