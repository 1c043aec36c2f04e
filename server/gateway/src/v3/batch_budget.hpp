#pragma once

#include <cstddef>
#include <functional>
#include <list>

namespace conclave::gateway {

/// Bounds the memory of watch streams that must send a large revision as one message, and so collect it first. Beyond the budget
/// only the stream that began first goes on. Each HTTP thread has its own.
class BatchBudget {
 public:
  explicit BatchBudget(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Counts `bytes` more for `stream`, and calls `go_on` when it may collect more: at once, or in a release(). A later call
  /// replaces a `go_on` that still waits.
  void add(const void* stream, std::size_t bytes, std::function<void()> go_on);
  /// The bytes of `stream` are gone. Its `go_on` is dropped.
  void release(const void* stream);

 private:
  struct Share {
    const void* stream = nullptr;
    std::size_t bytes = 0;
    std::function<void()> go_on{};
  };

  void resume();

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<Share> shares_;  // the oldest first
};

}  // namespace conclave::gateway
