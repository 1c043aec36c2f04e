#pragma once

#include <map>
#include <optional>

#include "conclave/engine/event.hpp"

namespace conclave::engine {

/// How long etcd lets a request wait, with its default election timeout.
inline constexpr Duration lag_grace_period = seconds(7);

/// Decides which clients wait at a member that has a leader but cannot follow it, because its disk hangs or it loads a snapshot.
///
/// A client that repeats a refused request loses nothing, so the member sends it away at once. For any other client a refusal is an
/// error in its program. Such a client waits for a grace period, which outlasts a slow flush. The period belongs to the member and
/// not to a request: once it is over, nobody waits at this member until it follows its leader again.
class LagGrace {
 public:
  /// Must see every event before the engine defers it.
  void track_connections(const Event& event) {
    if (const auto* closed = std::get_if<ClientClosed>(&event)) repeats_.erase(closed->connection);
    const auto* const connected = std::get_if<ClientConnected>(&event);
    if (connected != nullptr && connected->repeats != ClientRepeats::everything)
      repeats_[connected->connection] = connected->repeats;
  }

  void begin(Instant now) { until_ = now + lag_grace_period; }
  void end() { until_.reset(); }
  [[nodiscard]] bool is_running() const { return until_.has_value(); }
  [[nodiscard]] bool is_due(Instant now) const { return until_ && now >= *until_; }

  /// Whether the connection's watches stay, and its requests wait instead of being refused.
  [[nodiscard]] bool keeps(ConnectionId connection) const {
    return keeps_sent_writes(connection) && repeats_.at(connection) == ClientRepeats::nothing;
  }
  /// Whether its writes that may have reached the leader wait for their outcome.
  [[nodiscard]] bool keeps_sent_writes(ConnectionId connection) const { return until_ && repeats_.contains(connection); }

 private:
  std::map<ConnectionId, ClientRepeats> repeats_;  // without those that repeat everything
  std::optional<Instant> until_;
};

}  // namespace conclave::engine
