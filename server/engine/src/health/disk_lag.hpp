#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "conclave/engine/config.hpp"

namespace conclave::engine {

/// How far a member's disk is behind its log (decision 0290).
class DiskLag {
 public:
  explicit DiskLag(const Config& config) : config_(config) {}

  void on_write_submitted(Instant now) { writes_.push_back(now); }
  void on_writes_done(std::uint64_t count, Instant now);
  void on_proposed(Index index, std::size_t bytes, Instant now);
  void on_durable(Index index);
  /// Another leader may replace what this one has proposed.
  void forget_proposed();

  [[nodiscard]] std::size_t writes_in_flight() const { return writes_.size(); }
  /// A log write has been under way for half an election timeout.
  [[nodiscard]] bool is_stalled(Instant now) const { return waited(now) >= config_.election_timeout / 2; }
  /// It is not merely slow: no write has ended for nearly an election timeout.
  [[nodiscard]] bool hangs(Instant now) const {
    return std::min(waited(now), now - last_done_) >= config_.election_timeout * 4 / 5;
  }
  /// The disk is late, and a leader may commit on the disks of the others meanwhile.
  [[nodiscard]] bool may_run_ahead(Instant now) const;
  /// It has used up the time or the memory for that.
  [[nodiscard]] bool is_too_far_behind(Instant now) const;

 private:
  struct Unflushed {
    Index index;
    std::size_t bytes = 0;
    Instant proposed;
  };
  [[nodiscard]] Duration waited(Instant now) const { return writes_.empty() ? Duration::zero() : now - writes_.front(); }

  const Config& config_;
  std::deque<Instant> writes_;  ///< when each was submitted
  Instant last_done_{};
  std::deque<Unflushed> unflushed_;
  std::size_t unflushed_bytes_ = 0;
};

}  // namespace conclave::engine
