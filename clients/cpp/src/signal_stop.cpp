#include "conclave/signal_stop.hpp"

#include <semaphore.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>
#include <vector>

#include "conclave/fork_detector.hpp"
#include "conclave/posix/signals.hpp"

namespace conclave {

struct SignalStop::State {
  std::atomic<bool> is_requested = false;
  std::stop_source source;
};

namespace {

/// Passes requests on to their tokens. Its thread runs while a stop exists whose token was taken.
class StopRelay {
 public:
  /// Null before the first token, and not usable after a fork. Never destroyed, because a signal may come at any time.
  static inline std::atomic<StopRelay*> current{nullptr};

  static StopRelay& of_process() {
    StopRelay* relay = current;
    if (relay != nullptr && relay->is_usable()) return *relay;
    auto fresh = std::make_unique<StopRelay>();
    return current.compare_exchange_strong(relay, fresh.get()) ? *fresh.release() : *relay;
  }

  StopRelay() { sem_init(&wake_, 0, 0); }
  [[nodiscard]] bool is_usable() const { return !forks_.in_child(); }

  /// Async-signal-safe.
  void wake() {
    ++requests_;
    sem_post(&wake_);
  }

  void add(const std::shared_ptr<SignalStop::State>& stop) {
    const std::lock_guard lock(mutex_);
    stops_.insert(stop);
    changed_.notify_all();
    if (is_running_) return;
    if (thread_.joinable()) thread_.join();
    const posix::SignalsBlocked blocked({SIGSEGV, SIGBUS, SIGFPE, SIGILL});
    try {
      thread_ = std::thread([this] { run(); });
      is_running_ = true;
    } catch (const std::system_error&) {
      // The next token tries again, and flush() works without the thread.
    }
  }

  void remove(const std::shared_ptr<SignalStop::State>& stop) {
    std::unique_lock lock(mutex_);
    if (stops_.erase(stop) == 0 || !stops_.empty() || thread_.get_id() == std::this_thread::get_id()) return;
    sem_post(&wake_);
    // A program that has freed everything has no thread of the library left.
    changed_.wait(lock, [this] { return !is_running_ || !stops_.empty(); });
    if (!is_running_ && thread_.joinable()) thread_.join();
  }

  void flush() {
    const std::uint64_t requests = requests_;
    if (requests == flushed_) return;
    std::vector<std::shared_ptr<SignalStop::State>> due;
    {
      const std::lock_guard lock(mutex_);
      for (const auto& stop : stops_)
        if (stop->is_requested && !stop->source.stop_requested()) due.push_back(stop);
    }
    for (const auto& stop : due) stop->source.request_stop();
    flushed_ = requests;
  }

 private:
  void run() {
    while (true) {
      flush();
      {
        const std::lock_guard lock(mutex_);
        if (stops_.empty()) return finish();
      }
      sem_wait(&wake_);
    }
  }

  /// With the mutex.
  void finish() {
    is_running_ = false;
    changed_.notify_all();
  }

  ForkDetector forks_;
  sem_t wake_{};
  std::atomic<std::uint64_t> requests_ = 0;
  std::atomic<std::uint64_t> flushed_ = 0;
  std::mutex mutex_;
  std::set<std::shared_ptr<SignalStop::State>> stops_;
  std::condition_variable changed_;
  std::thread thread_;
  bool is_running_ = false;
};

StopRelay* usable_relay() {
  StopRelay* const relay = StopRelay::current;
  return relay != nullptr && relay->is_usable() ? relay : nullptr;
}

}  // namespace

SignalStop::SignalStop() : state_(std::make_shared<State>()) {}

SignalStop::~SignalStop() {
  if (is_requested()) state_->source.request_stop();
  if (StopRelay* const relay = usable_relay()) relay->remove(state_);
}

void SignalStop::request() noexcept {
  const int interrupted_errno = errno;
  if (StopRelay* const relay = state_->is_requested.exchange(true) ? nullptr : usable_relay()) relay->wake();
  errno = interrupted_errno;
}

bool SignalStop::is_requested() const noexcept { return state_->is_requested; }

std::stop_token SignalStop::token() const {
  if (!is_requested()) StopRelay::of_process().add(state_);
  if (is_requested()) state_->source.request_stop();
  return state_->source.get_token();
}

void SignalStop::flush() {
  if (StopRelay* const relay = usable_relay()) relay->flush();
}

}  // namespace conclave
