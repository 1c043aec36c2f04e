#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// A graceful shutdown. A leader first hands over (Leadership). Peers that still take this member for the leader forward requests
/// to it, and any that it leaves unread have an unknown outcome. So it sends all peers the term in which it no longer leads, and
/// waits until each has responded to a later request. By then it has read and rejected everything that they sent before.
class Departure {
 public:
  Departure(Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  void begin();
  void tick();
  void on_index_answer(MemberId from, std::uint64_t request_id);
  void on_peer_closed(MemberId peer) { pending_.erase(peer); }
  [[nodiscard]] bool has_begun() const { return since_.has_value(); }
  /// The process may end. That is so after two election timeouts at the latest.
  [[nodiscard]] bool done() const;

 private:
  enum class Phase : std::uint8_t { begins, term_sent, waiting };

  Context& context_;
  Proposals& proposals_;
  std::optional<Instant> since_;
  Phase phase_ = Phase::begins;
  std::map<MemberId, std::uint64_t> pending_;  ///< not answered yet
};

}  // namespace conclave::engine
