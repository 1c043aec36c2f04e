#include "engine/peer_mesh.hpp"

#include "engine/engine_node.hpp"

namespace conclave::sim {

bool PeerMesh::reachable(MemberId one, MemberId other) const {
  return !shared_.network.is_cut(one.value(), other.value()) && !shared_.network.is_cut(other.value(), one.value());
}

/// As the transport has it: of two members the one with the older membership learns from the other that it joined since, or that it
/// was removed.
static bool lets_in(const EngineNode& one, const EngineNode& other) {
  return one.knows(other) || other.knows_members_since() > one.knows_members_since();
}

void PeerMesh::tell_removed(EngineNode& one, const EngineNode& other) {
  const raft::Core& core = other.engine()->core();
  const Index known = one.knows_members_since();
  const bool was_member = one.knows(one) || !known.is_zero();
  const bool newer = core.membership_committed() && core.membership_index() > known;
  if (was_member && newer && !other.knows(one) && one.finds(other)) one.leave();
}

void PeerMesh::look() {
  for (auto one = shared_.nodes.begin(); one != shared_.nodes.end(); ++one)
    for (auto other = std::next(one); other != shared_.nodes.end(); ++other) look_at({one->first, other->first});
  shared_.world.after(milliseconds(100), "links", [this] { look(); });
}

void PeerMesh::look_at(const Pair& pair) {
  EngineNode& one = *shared_.nodes.at(pair.first);
  EngineNode& other = *shared_.nodes.at(pair.second);
  if (one.is_up() && other.is_up() && !one.is_paused() && !other.is_paused() && reachable(pair.first, pair.second)) {
    tell_removed(one, other);
    if (one.is_up()) tell_removed(other, one);
  }
  const bool wanted = one.is_up() && other.is_up() && (one.knows(other) || other.knows(one)) && lets_in(one, other) &&
                      lets_in(other, one);
  const bool works = wanted && reachable(pair.first, pair.second) && (one.finds(other) || other.finds(one));
  if (!links_.contains(pair)) {
    if (!works || closing_.contains(pair)) return;
    links_[pair] = ++made_;
    one.deliver(engine::PeerConnected{pair.second, other.config().incarnation});
    other.deliver(engine::PeerConnected{pair.first, one.config().incarnation});
    return;
  }
  if (works) {
    silent_since_.erase(pair);
    return;
  }
  const auto [since, fresh] = silent_since_.emplace(pair, shared_.world.now());
  if (wanted && (fresh || shared_.world.now() - since->second < seconds(2))) return;
  links_.erase(pair);
  silent_since_.erase(pair);
  one.deliver(engine::PeerClosed{pair.second, false});
  other.deliver(engine::PeerClosed{pair.first, false});
}

void PeerMesh::ended(MemberId member) {
  for (const auto& [other, node] : shared_.nodes) {
    if (other == member || links_.erase(pair_of(member, other)) == 0) continue;
    silent_since_.erase(pair_of(member, other));
    const bool heard = !shared_.network.is_cut(member.value(), other.value());
    const Duration after = heard ? prng_.between(microseconds(50), milliseconds(2)) : Duration(seconds(2));
    closing_.insert(pair_of(member, other));
    shared_.world.after(after, "reset", [this, it = node.get(), member, heard] {
      closing_.erase(pair_of(member, it->id()));
      it->deliver(engine::PeerClosed{member, heard});
    });
  }
}

void PeerMesh::close(MemberId one, MemberId other) {
  if (links_.erase(pair_of(one, other)) == 0) return;
  shared_.nodes.at(one)->deliver(engine::PeerClosed{other, true});
  shared_.nodes.at(other)->deliver(engine::PeerClosed{one, true});
}

}  // namespace conclave::sim
