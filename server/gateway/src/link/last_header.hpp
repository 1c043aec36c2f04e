#pragma once

#include <atomic>
#include <mutex>

#include "conclave/engine/types.hpp"

namespace conclave::gateway {

/// Who leads and how far this member is, as of the last reply or event that any HTTP thread was given. Thread-safe.
class LastHeader {
 public:
  void set(const engine::ReplyHeader& header) {
    const std::scoped_lock lock(mutex_);
    header_ = header;
  }
  [[nodiscard]] engine::ReplyHeader get() const {
    const std::scoped_lock lock(mutex_);
    return header_;
  }

  // These two are as of the engine's last pass.
  std::atomic<bool> leaderless{false};
  std::atomic<std::uint64_t> applied_revision{0};

 private:
  mutable std::mutex mutex_;
  engine::ReplyHeader header_;
};

}  // namespace conclave::gateway
