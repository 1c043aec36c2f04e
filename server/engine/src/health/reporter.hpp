#pragma once

#include <optional>

#include "context.hpp"
#include "maintenance/checkpoint_turns.hpp"

namespace conclave::engine {

/// Sends this member's report (MemberNews) to its peers: when a link comes up, and whenever something in the report has changed.
class Reporter {
 public:
  Reporter(Context& context, const CheckpointTurns& turns) : context_(context), turns_(turns), idle_since_(context.now) {}

  void send(MemberId to) const;
  /// To all connected peers.
  void broadcast() const;
  /// A client has connected or left.
  void on_clients_changed();
  void tick();
  /// False: no client has been connected for a while, and the peers know that.
  [[nodiscard]] bool serves_clients() const { return serves_clients_; }

 private:
  Context& context_;
  const CheckpointTurns& turns_;
  bool serves_clients_ = true;
  std::optional<Instant> idle_since_;  // nothing while a client is connected
  Instant next_disk_report_{};
};

}  // namespace conclave::engine
