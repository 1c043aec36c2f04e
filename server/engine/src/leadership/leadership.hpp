#pragma once

#include <optional>
#include <string>
#include <vector>

#include "context.hpp"
#include "leader_latency.hpp"
#include "leader_policy.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Gathers the facts for decide_leadership() in each tick, and carries the decision out. No other class of the engine transfers the
/// leadership or deposes a leader, and this one logs the reason each time.
class Leadership {
 public:
  Leadership(Context& context, const Proposals& proposals, LeaderLatency& latency)
      : context_(context), proposals_(proposals), latency_(latency) {}

  void tick();
  void on_leader_changed();
  /// For the operator: why this leader would hand over and does not yet; empty if it has no such reason.
  [[nodiscard]] const std::string& note() const { return note_; }

  /// An operator's request. The response comes when another member leads. If `to` is zero, the best successor is taken.
  void move_leader(ConnectionId connection, RequestId request, MemberId to);
  void on_connection_closed(ConnectionId connection);
  /// Hands over to the best successor, if there is one. This member must lead.
  void step_aside(const std::string& why);

 private:
  struct MoveRequest {
    ConnectionId connection;
    RequestId request;
    Instant deadline;
  };

  [[nodiscard]] LeaderFacts gather_facts();
  [[nodiscard]] Duration measure_own_stall(const LeaderFacts& facts, const raft::Status& status);
  [[nodiscard]] ClusterSeen cluster() const { return context_.peers.seen_as_leader(leading_); }
  void stay(Stay decision);
  [[nodiscard]] Result<void> transfer(const Transfer& decision);

  Context& context_;
  const Proposals& proposals_;
  LeaderLatency& latency_;
  std::string note_;
  std::vector<MoveRequest> requests_;
  Duration leading_{};  // the sum of ticks, because this member could not hear its peers while its process was paused
  std::optional<Instant> last_transfer_;  // in this leadership
  std::optional<Instant> last_deposal_;
  Instant flooded_until_{};
  Instant next_slow_warning_{};
  std::optional<Index> stalled_at_;  // the end of the log when the present stall of the own disk was noticed
  Instant successor_lagged_{};       // when the best successor was last seen without the entries up to there
};

}  // namespace conclave::engine
