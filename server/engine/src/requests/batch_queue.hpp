#pragma once

#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "conclave/engine/config.hpp"
#include "conclave/engine/fair_queue.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::engine {

/// What a command costs in a batch.
[[nodiscard]] inline std::size_t cost_of(const Bytes& command) { return command.size() + 64; }
[[nodiscard]] inline Lane lane_of(const Config& config, const Flow& flow, const Bytes& command) {
  if (flow.renews) return Lane::renewal;
  return command.size() <= config.small_write_bytes_max ? Lane::small : Lane::large;
}

/// The commands that wait at a leader, and the choice of the next batch (decision 0305). The log is first in, first out, so a
/// backlog is kept here, where it can be overtaken.
class BatchQueue {
 public:
  explicit BatchQueue(const Config& config) : config_(config) {}

  /// Returns the commands for which there is no room: those of heavier clients, or this one.
  [[nodiscard]] std::vector<PendingCommand> add(const Flow& flow, PendingCommand command);
  /// In the order of their arrival, and the same until on_proposed(). Empty: all that waits has a full window.
  [[nodiscard]] std::span<const PendingCommand> next_batch();
  /// Returns the bytes of that batch.
  std::size_t on_proposed(Index index);
  void on_applied(Index index);
  /// This member leads no longer.
  [[nodiscard]] std::vector<PendingCommand> take_all();

  [[nodiscard]] bool empty() const { return queue_.empty() && batch_.empty(); }
  [[nodiscard]] bool has_full_batch() const {
    return queue_.bytes() >= config_.batch_bytes_max || queue_.size() >= config_.batch_commands_max;
  }

 private:
  using Item = FairQueue<PendingCommand>::Item;
  struct Unapplied {
    Index index;
    PerLane<std::size_t> bytes;
    PerLane<std::uint64_t> keys;
  };

  const Config& config_;
  FairQueue<PendingCommand> queue_;
  std::vector<PendingCommand> batch_;
  PerLane<std::size_t> batch_bytes_;
  PerLane<std::uint64_t> batch_keys_;
  std::deque<Unapplied> unapplied_;
  PerLane<std::size_t> unapplied_bytes_;
  PerLane<std::uint64_t> unapplied_keys_;
  bool renewals_began_ = false;  // the last batch
  bool small_began_ = false;     // the last batch that writes began
};

}  // namespace conclave::engine
