#pragma once

#include <future>
#include <thread>
#include <utility>

namespace conclave::storage {

/// Like std::async, it runs work on a new thread and waits for it in its destructor. But the thread is gone as soon as the work is
/// done, so none is left unjoined when a signal ends a start at once.
template <class Value>
class AsyncWork {
 public:
  template <class Work>
  explicit AsyncWork(Work work) {
    std::packaged_task<Value()> task(std::move(work));
    value_ = task.get_future();
    std::thread(std::move(task)).detach();
  }
  ~AsyncWork() {
    if (value_.valid()) value_.wait();
  }
  AsyncWork(const AsyncWork&) = delete;
  AsyncWork& operator=(const AsyncWork&) = delete;

  /// At most once.
  [[nodiscard]] Value get() { return value_.get(); }

 private:
  std::future<Value> value_;
};

}  // namespace conclave::storage
