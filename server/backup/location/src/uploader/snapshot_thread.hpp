#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "conclave/backup/history.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// Uploads a snapshot when one is due, on its own thread: a large snapshot takes minutes.
class SnapshotThread {
 public:
  /// The thread ends soon after `over`, which the owner sets before destroying this object.
  SnapshotThread(Member& member, const std::atomic<bool>& over, LogSink& log);
  ~SnapshotThread();
  SnapshotThread(const SnapshotThread&) = delete;
  SnapshotThread& operator=(const SnapshotThread&) = delete;

  struct Order {
    HistoryId history;
    Plan plan;
    std::string key;  ///< the name of the log's key: with another one there are no snapshots
    bool has_snapshot = false;
    std::int64_t snapshot_millis = 0;  ///< when the newest snapshot was taken; milliseconds since 1970, as in locations
  };
  /// Replaces the current order, and abandons a running upload.
  void begin(const Order& order);
  void end();
  /// The next snapshot is due now.
  void hurry();
  /// Why the last attempt failed, until one succeeds.
  [[nodiscard]] std::optional<Error> error() const;
  /// True while nothing can be restored until a new snapshot is uploaded.
  [[nodiscard]] bool is_missing() const;

 private:
  struct Task : Order {
    std::uint64_t number = 0;
    std::optional<Error> error{};
    [[nodiscard]] std::int64_t snapshot_due() const;
  };
  void run();
  [[nodiscard]] std::optional<Task> next();
  [[nodiscard]] Result<void> work(const Task& task);
  [[nodiscard]] Result<void> upload_snapshot(const Task& task, const Target& target);
  [[nodiscard]] bool is_current(const Task& task) const;
  void note_failure(const Task& task, const Error& why);
  void note_progress(const Task& task);
  void pause(Duration time);

  Member& member_;
  const std::atomic<bool>& over_;
  LogSink& log_;
  FailureLog failure_log_;
  int failures_ = 0;  // of the thread: snapshots in a row that were uploaded, or begun, in vain

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t number_ = 0;  // of the last task
  std::optional<Task> task_;
  std::thread thread_;
};

}  // namespace conclave::uploader
