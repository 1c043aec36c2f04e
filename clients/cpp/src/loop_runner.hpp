#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <stop_token>
#include <thread>

namespace conclave::client {

/// Runs an event loop and the program's callbacks, so that the loop never waits for a callback (docs/decisions/0325).
///
/// The client's thread does both in turn, which costs no switch of threads. It lets go of the loop while it runs callbacks. If they
/// last, a standby thread runs the loop until the client's thread asks for it again. So callbacks always run on one thread, and one
/// thread at a time holds the loop. Unless noted, the functions are for these two threads.
class LoopRunner {
 public:
  using Work = std::function<void()>;

  /// Holds the loop for a callback that uses it. It does nothing on a thread that holds the loop already, or on a foreign one.
  class Lock {
   public:
    explicit Lock(LoopRunner& runner);
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

   private:
    LoopRunner* taken_from_ = nullptr;
  };

  explicit LoopRunner(asio::io_context& io) : io_(io), tick_(io) {}

  /// The client's thread. Returns when the loop has no more work.
  void run();
  /// Any thread.
  [[nodiscard]] bool is_this_thread() const;

  void call_back(Work callback);
  /// `wake` must not block. It runs after the callbacks that are queued, unless they keep it waiting for 50 ms.
  void hand_over(Work wake);
  /// Stop callbacks are the program's code too, but they wait for no other callback.
  void request_stop(std::stop_source source);
  /// Any thread: whether a callback, a result or a stop is still on its way.
  [[nodiscard]] bool is_delivering();
  /// In a callback: for how long it has been running, if that is long enough for a warning. Else zero.
  [[nodiscard]] std::chrono::milliseconds blocked_for() const;

 private:
  enum class Holder : std::uint8_t { client_thread, nobody, standby };
  struct Wake {
    Work work;
    std::uint64_t after = 0;  ///< so many callbacks must have ended
    std::chrono::steady_clock::time_point due;
  };

  // The client's thread.
  void run_callbacks();
  [[nodiscard]] bool run_next(std::unique_lock<std::mutex>& lock);
  void take_loop(std::unique_lock<std::mutex>& lock);
  void leave_loop();
  void wake_standby();

  // The standby thread.
  void stand_by();
  void run_loop_meanwhile();
  void tick();
  void start_stops();

  asio::io_context& io_;
  asio::steady_timer tick_;
  std::thread standby_;
  bool is_recalled_ = false;  // belongs to the loop
  std::atomic<unsigned> blocked_ticks_ = 0;

  std::mutex mutex_;  // for the rest
  std::condition_variable for_standby_;
  std::condition_variable for_client_thread_;
  Holder holder_ = Holder::client_thread;
  std::uint64_t rounds_ = 0;  // odd during a round of callbacks
  bool has_work_ = false;
  bool is_standby_asleep_ = false;
  bool is_standby_waiting_ = false;  // for a callback to let go of the loop
  bool has_ended_ = false;
  std::deque<Work> callbacks_;
  std::deque<Wake> wakes_;
  std::deque<std::stop_source> stops_;
  std::uint64_t callbacks_queued_ = 0;
  std::uint64_t callbacks_ended_ = 0;
};

}  // namespace conclave::client
