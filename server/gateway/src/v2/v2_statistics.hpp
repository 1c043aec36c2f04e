#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

#include "conclave/gateway_core/v2_stats.hpp"

namespace conclave::gateway {

/// What /v2/stats reports, over all HTTP threads. Thread-safe. Times are Unix milliseconds.
class V2Statistics {
 public:
  explicit V2Statistics(std::int64_t now) : started_(now), leader_since_(now) {}

  void count(v2::Action operation, bool success) {
    const std::scoped_lock lock(mutex_);
    store_.count(operation, success);
  }
  void on_wait_begun() { ++waits_; }
  void on_wait_ended() { --waits_; }
  void on_new_leader(std::int64_t now) { leader_since_ = now; }

  [[nodiscard]] std::string store_json() const {
    const std::scoped_lock lock(mutex_);
    return store_.json(waits_);
  }
  [[nodiscard]] v2::Since since(std::int64_t now) const { return {now, started_, leader_since_}; }

 private:
  mutable std::mutex mutex_;
  v2::StoreStats store_;
  std::atomic<std::uint64_t> waits_ = 0;
  std::int64_t started_;
  std::atomic<std::int64_t> leader_since_;
};

}  // namespace conclave::gateway
