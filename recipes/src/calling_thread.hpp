#pragma once

#include <condition_variable>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "conclave/recipes/own/run.hpp"

namespace conclave::recipes {

/// Lets a coroutine on the client's thread run the program's code on the thread of a blocking call, where it may block and throw.
class CallingThread {
 public:
  explicit CallingThread(std::shared_ptr<ClientLoop> loop) : loop_(std::move(loop)) {}
  [[nodiscard]] ClientLoop& loop() const { return *loop_; }

  /// On the client's thread. If `work` throws, the result is `cancelled`.
  template <class T>
  static core::Task<Result<T>> call(std::shared_ptr<CallingThread> self, std::function<Result<T>()> work) {
    const auto promise = std::make_shared<core::Promise<Result<T>>>();
    self->push([thread = self.get(), promise, work] {
      Result<T> result = fail(Errc::cancelled, "the program's function threw an exception");
      try {
        result = work();
      } catch (...) {
        thread->thrown_ = std::current_exception();
      }
      thread->loop_->post([promise, result = std::move(result)] { promise->set(result); });
    });
    const core::Timer on_close(*self->loop_, Instant::max(),
                               [promise] { promise->set(fail(Errc::shutting_down, "the client is closed")); });
    Result<T> result = co_await promise->wait();
    co_return result;
  }

  /// Runs what `make` makes, serves its call()s until it has ended, and then throws what the program's code threw.
  template <class T>
  static Result<T> block_on(const std::shared_ptr<CallingThread>& self, const Wait& wait, Make<T> make) {
    if (self->loop_->is_this_thread()) return fail(Errc::invalid_argument, ClientLoop::blocking_in_callback);
    std::optional<Result<T>> outcome;
    const std::function<void(Result<T>)> done = [self, &outcome](Result<T> result) {
      self->push([&outcome, result] { outcome.emplace(result); });
    };
    {
      const PromptResults prompt;
      run<T>(self->loop_, wait, std::move(make), done);
    }
    while (!outcome) self->pop()();
    if (self->thrown_) std::rethrow_exception(std::exchange(self->thrown_, nullptr));
    return std::move(*outcome);
  }

 private:
  void push(std::function<void()> job) {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
    has_job_.notify_one();
  }
  std::function<void()> pop() {
    std::unique_lock lock(mutex_);
    has_job_.wait(lock, [this] { return !jobs_.empty(); });
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    return job;
  }

  std::shared_ptr<ClientLoop> loop_;
  std::mutex mutex_;
  std::condition_variable has_job_;
  std::deque<std::function<void()>> jobs_;
  std::exception_ptr thrown_;
};

}  // namespace conclave::recipes
