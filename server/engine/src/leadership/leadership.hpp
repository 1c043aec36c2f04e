#pragma once

#include <optional>
#include <vector>

#include "context.hpp"
#include "departure.hpp"
#include "leader_latency.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Moves the leadership on request, before a shutdown, or when the leader is unfit or slow.
class Leadership {
 public:
  Leadership(Context& context, const Proposals& proposals, LeaderLatency& latency, const Departure& departure)
      : context_(context), proposals_(proposals), latency_(latency), departure_(departure) {}

  void tick();
  void move_leader(ConnectionId connection, RequestId request, MemberId to);
  void on_leader_changed();
  void on_connection_closed(ConnectionId connection);
  [[nodiscard]] std::optional<MemberId> best_successor() const;

 private:
  struct Mover {
    ConnectionId connection;
    RequestId request;
    MemberId from;
    Instant since;
  };
  [[nodiscard]] bool stalls_alone();
  [[nodiscard]] bool is_slow_alone();
  void hand_over();

  Context& context_;
  const Proposals& proposals_;
  LeaderLatency& latency_;
  const Departure& departure_;
  std::vector<Mover> movers_;
  Instant busy_until_{};
  Instant next_slow_warning_{};
  Instant next_hand_over_{};
  std::optional<Index> stalled_at_;
  Instant others_stalled_{};
};

}  // namespace conclave::engine
