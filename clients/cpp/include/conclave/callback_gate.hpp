#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <tuple>
#include <type_traits>
#include <utility>

#include "conclave/client_loop.hpp"
#include "conclave/fork_detector.hpp"

namespace conclave {

/// The callbacks of a handle pass here, so that none runs after the handle is gone. Copies are the same gate.
class CallbackGate {
 public:
  /// Runs `callback`, unless the gate is closed.
  template <class Callback>
  void pass(Callback&& callback) const {
    const std::lock_guard lock(state_->mutex);
    if (!state_->is_closed) callback();
  }

  /// A function for the loop, which has `handler` called back. It is for notices of a state: beyond a backlog of 1,024, each one
  /// replaces the one before it. It must not outlive `loop`.
  template <class... Notice>
  [[nodiscard]] std::function<void(Notice...)> queued(ClientLoop& loop, std::function<void(Notice...)> handler) const {
    using Copy = std::tuple<std::decay_t<Notice>...>;
    struct Backlog {
      std::function<void(Notice...)> handler;
      std::mutex mutex{};
      std::deque<Copy> notices{};
    };
    const auto deliver = [gate = *this](Backlog& backlog) {
      std::unique_lock lock(backlog.mutex);
      const Copy notice = std::move(backlog.notices.front());
      backlog.notices.pop_front();
      lock.unlock();
      gate.pass([&] { std::apply(backlog.handler, notice); });
    };
    return [&loop, deliver, backlog = std::shared_ptr<Backlog>(new Backlog{std::move(handler)})](Notice... notice) {
      const std::lock_guard lock(backlog->mutex);
      if (backlog->notices.size() < backlog_max) {
        loop.call_back([deliver, backlog] { deliver(*backlog); });
      } else {
        backlog->notices.pop_back();
      }
      backlog->notices.emplace_back(notice...);
    };
  }

  /// Waits for a callback that is passing, unless that is the caller.
  void close() const {
    if (state_->forks.in_child()) return;  // the mutex may belong to a thread of the parent
    const std::lock_guard lock(state_->mutex);
    state_->is_closed = true;
  }

 private:
  static constexpr std::size_t backlog_max = 1024;
  struct State {
    std::recursive_mutex mutex;
    bool is_closed = false;
    ForkDetector forks;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace conclave
