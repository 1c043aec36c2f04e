#include "loop_runner.hpp"

#include <unistd.h>

#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <string_view>
#include <system_error>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::client {
namespace {

/// The standby thread looks so often, and takes the loop when it finds the same round of callbacks twice.
constexpr std::chrono::milliseconds standby_interval{5};
constexpr std::chrono::milliseconds wake_delay_max{50};
constexpr std::chrono::milliseconds tick_interval{20};
/// Counted in ticks, so that a pause of the whole process is not blamed on a callback.
constexpr unsigned ticks_until_warning = 100;

thread_local const LoopRunner* runner_of_thread = nullptr;
thread_local bool holds_loop = false;

/// For code that may block. Without resources for a thread, a late loop is better than work that is never done.
void run_on_own_thread(const LoopRunner::Work& work) {
  try {
    std::thread(work).detach();
  } catch (const std::system_error&) {
    work();
  }
}

/// The program's own channel for warnings is a callback too, so it cannot tell of one that never returns.
void report_blocked_callback() {
  constexpr std::string_view line =
      "conclave: a callback of the program has blocked for 2 s; all other callbacks of its client wait\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line.data(), line.size());
}

}  // namespace

LoopRunner::Lock::Lock(LoopRunner& runner) {
  if (holds_loop || !runner.is_this_thread()) return;
  std::unique_lock lock(runner.mutex_);
  runner.take_loop(lock);
  taken_from_ = &runner;
}

LoopRunner::Lock::~Lock() {
  if (taken_from_ == nullptr) return;
  const std::lock_guard lock(taken_from_->mutex_);
  taken_from_->leave_loop();
}

bool LoopRunner::is_this_thread() const { return runner_of_thread == this; }

void LoopRunner::call_back(Work callback) {
  const std::lock_guard lock(mutex_);
  callbacks_.push_back(std::move(callback));
  ++callbacks_queued_;
  has_work_ = true;
}

void LoopRunner::hand_over(Work wake) {
  std::unique_lock lock(mutex_);
  const bool is_stalled = blocked_ticks_.load() * tick_interval >= wake_delay_max && wakes_.empty();
  if (has_work_ && !is_stalled)
    return wakes_.push_back({std::move(wake), callbacks_queued_, std::chrono::steady_clock::now() + wake_delay_max});
  lock.unlock();
  wake();
}

void LoopRunner::request_stop(std::stop_source source) {
  const std::lock_guard lock(mutex_);
  stops_.push_back(std::move(source));
  has_work_ = true;
}

bool LoopRunner::is_delivering() {
  const std::lock_guard lock(mutex_);
  return has_work_;
}

std::chrono::milliseconds LoopRunner::blocked_for() const {
  const unsigned ticks = blocked_ticks_;
  return (ticks >= ticks_until_warning ? ticks : 0) * tick_interval;
}

void LoopRunner::run() {
  runner_of_thread = this;
  holds_loop = true;
  // While this thread holds the loop, no other one writes has_work_.
  while (io_.run_one() != 0 || has_work_) {
    if (has_work_) run_callbacks();
  }
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
  }
  for_standby_.notify_one();
  if (standby_.joinable()) standby_.join();
}

void LoopRunner::run_callbacks() {
  const auto busy = asio::make_work_guard(io_);
  io_.restart();  // the handler that queued them may have been the last
  std::unique_lock lock(mutex_);
  do {
    ++rounds_;
    wake_standby();
    leave_loop();
    while (run_next(lock)) {
    }
    ++rounds_;
    is_standby_waiting_ = false;
    take_loop(lock);
  } while (!callbacks_.empty() || !wakes_.empty() || !stops_.empty());
  has_work_ = false;
}

bool LoopRunner::run_next(std::unique_lock<std::mutex>& lock) {
  Work work;
  bool is_counted = false;
  if (!stops_.empty()) {
    work = [source = std::move(stops_.front())]() mutable { source.request_stop(); };
    stops_.pop_front();
  } else if (!wakes_.empty() && wakes_.front().after <= callbacks_ended_) {
    work = std::move(wakes_.front().work);
    wakes_.pop_front();
  } else if (!callbacks_.empty()) {
    work = std::move(callbacks_.front());
    callbacks_.pop_front();
    is_counted = true;
  } else {
    return false;
  }
  lock.unlock();
  std::exchange(work, nullptr)();
  blocked_ticks_.store(0, std::memory_order_relaxed);
  lock.lock();
  callbacks_ended_ += is_counted ? 1 : 0;
  return true;
}

void LoopRunner::take_loop(std::unique_lock<std::mutex>& lock) {
  CONCLAVE_ASSERT(holder_ != Holder::client_thread);
  if (holder_ == Holder::standby) {
    asio::post(io_, [this] { is_recalled_ = true; });
    for_client_thread_.wait(lock, [this] { return holder_ == Holder::client_thread; });
  }
  holder_ = Holder::client_thread;
  holds_loop = true;
}

void LoopRunner::leave_loop() {
  CONCLAVE_ASSERT(holder_ == Holder::client_thread);
  holds_loop = false;
  holder_ = std::exchange(is_standby_waiting_, false) ? Holder::standby : Holder::nobody;
  if (holder_ == Holder::standby) for_standby_.notify_one();
}

void LoopRunner::wake_standby() {
  if (is_standby_asleep_) return for_standby_.notify_one();
  if (standby_.joinable()) return;
  try {
    standby_ = std::thread([this] { stand_by(); });  // it inherits the blocked signals
  } catch (const std::system_error&) {
    // The next round tries again.
  }
}

void LoopRunner::stand_by() {
  runner_of_thread = this;
  holds_loop = true;  // whenever it runs other code than this
  std::unique_lock lock(mutex_);
  while (!has_ended_) {
    const std::uint64_t round = rounds_;
    for_standby_.wait_for(lock, standby_interval, [this] { return has_ended_ || holder_ == Holder::standby; });
    if (holder_ != Holder::standby && rounds_ == round) {
      if (round % 2 == 0) {
        is_standby_asleep_ = true;
        for_standby_.wait(lock, [&] { return has_ended_ || rounds_ != round; });
        is_standby_asleep_ = false;
      } else if (holder_ == Holder::nobody) {
        holder_ = Holder::standby;
      } else {
        is_standby_waiting_ = true;
      }
    }
    if (holder_ != Holder::standby) continue;
    lock.unlock();
    run_loop_meanwhile();
    lock.lock();
    holder_ = Holder::client_thread;
    for_client_thread_.notify_one();
  }
}

void LoopRunner::run_loop_meanwhile() {
  // A callback that keeps using the loop recalls it every few milliseconds, so the ticks keep their rhythm across turns.
  const auto now = std::chrono::steady_clock::now();
  if (tick_.expiry() + tick_interval < now) tick_.expires_at(now + tick_interval);
  tick();
  while (!std::exchange(is_recalled_, false)) {
    start_stops();
    io_.run_one();
  }
  tick_.cancel();
}

void LoopRunner::tick() {
  const auto now = std::chrono::steady_clock::now();
  if (tick_.expiry() <= now) {
    tick_.expires_at(now + tick_interval);
    if (++blocked_ticks_ == ticks_until_warning) run_on_own_thread(report_blocked_callback);
  }
  std::unique_lock lock(mutex_);
  if (holder_ != Holder::standby) return;
  while (!wakes_.empty() && wakes_.front().due <= now) {
    Work wake = std::move(wakes_.front().work);
    wakes_.pop_front();
    lock.unlock();
    std::exchange(wake, nullptr)();
    lock.lock();
  }
  tick_.async_wait([this](const asio::error_code& cancelled) {
    if (!cancelled) tick();
  });
}

void LoopRunner::start_stops() {
  std::unique_lock lock(mutex_);
  if (stops_.empty()) return;
  const auto stops = std::exchange(stops_, {});
  lock.unlock();
  for (const std::stop_source& source : stops) run_on_own_thread([stop = source]() mutable { stop.request_stop(); });
}

}  // namespace conclave::client
