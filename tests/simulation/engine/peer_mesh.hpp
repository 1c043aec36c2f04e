#pragma once

#include <map>
#include <set>

#include "engine/engine_world.hpp"

namespace conclave::sim {

/// The connections between members. Each leads from the member that has dialled it to a peer. The members' own peering::Peers decide
/// which are made and kept; a handshake takes no time here.
class PeerMesh {
 public:
  explicit PeerMesh(EngineWorld& shared) : shared_(shared), prng_(shared.world.stream(6)) {}

  void start() { look(); }
  /// Which of the links that `from` has had to `to` is up; zero: none.
  [[nodiscard]] std::uint64_t link(MemberId from, MemberId to) const {
    const auto found = links_.find({from, to});
    return found == links_.end() ? 0 : found->second;
  }
  /// The process of `member` ended: its links are reset.
  void ended(MemberId member);
  /// Their links are reset, and made again when somebody looks.
  void close(MemberId one, MemberId other);

 private:
  using Pair = std::pair<MemberId, MemberId>;  // from, to
  [[nodiscard]] bool reachable(MemberId one, MemberId other) const;
  void look();
  void look_at(EngineNode& from, EngineNode& to);
  [[nodiscard]] bool dial(EngineNode& from, EngineNode& to);

  EngineWorld& shared_;
  Prng prng_;
  std::map<Pair, std::uint64_t> links_;
  std::uint64_t made_ = 0;
  std::map<Pair, std::size_t> failures_;
  std::map<Pair, Instant> silent_since_;
  std::set<Pair> closing_;  // as with the transport, a member hears of the end of a link before it hears of the next
};

}  // namespace conclave::sim
