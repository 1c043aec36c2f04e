#pragma once

#include <cstdint>
#include <map>
#include <span>

#include "conclave/engine/event.hpp"
#include "context.hpp"

namespace conclave::engine {

/// The last step of a graceful shutdown. Peers that still take this member for the leader forward requests to it, and any that it
/// leaves unread have an unknown outcome. So it sends all peers the term in which it no longer leads, and waits until each has
/// responded to a later request. By then it has read and rejected everything that they sent before.
class Departure {
 public:
  explicit Departure(Context& context) : context_(context) {}

  /// Call on each tick while this member is shutting down and does not lead.
  void tick(std::span<const MemberId> connected);
  void on_index_answer(MemberId from, std::uint64_t request_id);
  void on_peer_closed(MemberId peer) { pending_.erase(peer); }
  /// Starts over, because this member leads again.
  void reset();
  [[nodiscard]] bool done() const { return phase_ == Phase::waiting && pending_.empty(); }

 private:
  enum class Phase : std::uint8_t { begins, term_sent, waiting };

  Context& context_;
  Phase phase_ = Phase::begins;
  std::map<MemberId, std::uint64_t> pending_;  ///< not answered yet
};

}  // namespace conclave::engine
