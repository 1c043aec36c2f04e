#pragma once

#include <asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <vector>

namespace conclave::gateway {

/// Bounds the memory of watch streams that must send a large revision as one message, and so collect it first. Beyond the budget
/// only the stream that began first goes on. Each HTTP thread has one, and all of them use the same Pool.
class BatchBudget {
 public:
  class Pool {
    friend class BatchBudget;
    struct Share {
      const void* stream = nullptr;
      std::size_t bytes = 0;
    };
    std::vector<BatchBudget*> threads_;  // constant once they run
    std::mutex mutex_;                   // guards the rest
    std::size_t bytes_ = 0;
    std::list<Share> shares_;  // the oldest first
  };

  /// `io` is that of the thread. Both arguments outlive it.
  BatchBudget(asio::io_context& io, Pool& pool) : io_(io), pool_(pool) { pool.threads_.push_back(this); }
  BatchBudget(const BatchBudget&) = delete;
  BatchBudget& operator=(const BatchBudget&) = delete;

  /// Counts `bytes` more for `stream`, and calls `go_on` when it may collect more: at once, or after a release(). A later call
  /// replaces a `go_on` that still waits.
  void add(const void* stream, std::size_t bytes, std::function<void()> go_on);
  /// The bytes of `stream` are gone. Its `go_on` is dropped.
  void release(const void* stream);

 private:
  [[nodiscard]] bool may_go_on(const void* stream) const;
  void resume();

  asio::io_context& io_;
  Pool& pool_;
  std::map<const void*, std::function<void()>> waiting_;
};

}  // namespace conclave::gateway
