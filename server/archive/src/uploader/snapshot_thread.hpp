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

namespace conclave::shipper {

/// Copies the whole state when that is due, on a thread of its own: a large copy takes minutes.
class CopyThread {
 public:
  /// Ends soon after `over`, which the owner sets before he destroys it.
  CopyThread(Member& member, const std::atomic<bool>& over, LogSink& log);
  ~CopyThread();
  CopyThread(const CopyThread&) = delete;
  CopyThread& operator=(const CopyThread&) = delete;

  struct Order {
    backup::History history;
    Plan plan;
    std::string key;  ///< the name of the log's key: with another one there are no copies
    bool has_copy = false;
    std::int64_t copied = 0;  ///< when the newest copy was made; milliseconds since 1970, as in archives
  };
  /// From now on. A copy under way is given up.
  void begin(const Order& order);
  void end();
  /// The next copy is due now.
  void hurry();
  /// Why the last attempt failed, until one succeeds.
  [[nodiscard]] std::optional<Error> error() const;
  /// Nothing can be restored without a copy of the state as it is now, or later.
  [[nodiscard]] bool is_missing() const;

 private:
  struct Task : Order {
    std::uint64_t number = 0;
    std::optional<Error> error{};
    [[nodiscard]] std::int64_t copy_due() const;
  };
  void run();
  [[nodiscard]] std::optional<Task> next();
  [[nodiscard]] Result<void> work(const Task& task);
  [[nodiscard]] Result<void> copy(const Task& task, const Target& target);
  [[nodiscard]] bool is_current(const Task& task) const;
  void note_failure(const Task& task, const Error& why);
  void note_progress(const Task& task);
  void pause(Duration time);

  Member& member_;
  const std::atomic<bool>& over_;
  LogSink& log_;
  Trouble trouble_;
  int failures_ = 0;  // of the thread: copies in a row that were uploaded, or begun, in vain

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t number_ = 0;  // of the last task
  std::optional<Task> task_;
  std::thread thread_;
};

}  // namespace conclave::shipper
