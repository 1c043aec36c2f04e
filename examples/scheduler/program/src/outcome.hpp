#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <vector>

#include "session.hpp"

namespace conclave::scheduler {

/// Wakes the main thread when a watch reports a change.
class Notifier {
 public:
  void notify() {
    const std::lock_guard lock(mutex_);
    is_notified_ = true;
    changed_.notify_all();
  }
  /// Returns after notify(), or after five seconds in case a change was missed.
  void wait() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::seconds(5), [&] { return is_notified_; });
    is_notified_ = false;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_notified_ = false;
};

/// The exit code that stands for a finished job: 0 if it succeeded, else the exit code of its last run, 128 plus the signal that
/// killed that run, or 1 if there is neither.
[[nodiscard]] int exit_code_of(const JobRecord& job, const RunRecord& last);

/// Waits until all jobs of these specs are final, and lists the unsuccessful ones on standard error. Returns the exit code of the
/// first of those in name order, or 0.
[[nodiscard]] int await_outcome(Session& session, const std::vector<std::string>& specs);

}  // namespace conclave::scheduler
