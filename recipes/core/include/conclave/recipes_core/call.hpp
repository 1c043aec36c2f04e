#pragma once

#include <memory>
#include <optional>

#include "conclave/client/store.hpp"
#include "conclave/recipes_core/listeners.hpp"
#include "conclave/recipes_core/task.hpp"

namespace conclave::recipes::core {

using client::Store;
using client::TimerId;

/// What a wait ends with at its deadline. Definite: what was waited for is not held and will not be.
inline constexpr Errc deadline_passed = Errc::deadline_exceeded;
/// What it ends with instead if no server could be asked how things stand: perhaps nobody has it. Definite as well.
inline constexpr Errc unanswered = Errc::not_sent;
/// What a wait ends with, and a request under a lease, when the lease is lost. Definite in the same sense.
inline constexpr Errc lease_lost = Errc::session_expired;

class ComingTurn;

/// How long a call may take and who may call it off.
struct Call {
  Instant deadline = Instant::max();
  std::shared_ptr<Signal> stop = std::make_shared<Signal>();
  bool no_wait = false;  ///< its timeout was zero: it may ask the servers once (with_time_to_ask), and waits for nobody
  Reserve reserve = Reserve::none;  ///< for its writes that find no room
};

[[nodiscard]] inline Call with_reserve(Call call, Reserve reserve) {
  call.reserve = reserve;
  return call;
}

/// The call, with time for a few requests if it has `no_wait`.
[[nodiscard]] Call with_time_to_ask(const Store& store, Call call);

/// Why a call may not go on, if it may not: stopped, or past its deadline.
[[nodiscard]] Result<void> may_go_on(const Store& store, const Call& call);

/// The error of a wait that ends at its deadline before it was told how things stand: one of the two.
[[nodiscard]] Error out_of_time(const Store& store, const std::string& what);

/// Sends a request and waits for its outcome; a stop calls it off, which is unknown for a write that may have been sent. A read
/// without an answer at the deadline ends out_of_time().
Task<Result<Reply>> execute(Store& store, Request request, Call call);
/// The same, with the response's body as T (response_as()). For transactions that write, use txn_succeeded(), which also accepts
/// AppliedEarlier.
template <class T>
Task<Result<Response<T>>> execute(Store& store, Request request, Call call) {
  Result<Reply> reply = co_await execute(store, std::move(request), std::move(call));
  co_return response_as<T>(std::move(reply));
}
/// The same for a write that takes a place in a queue; the wait for its turn begins with it.
Task<Result<Reply>> execute(Store& store, Write place, Call call, std::shared_ptr<ComingTurn> turn);
/// Whether a transaction's compares held; nothing if the reply is to no transaction. That is known also of a repeat whose results the
/// servers did not keep (AppliedEarlier): such a reply says that the write was done once, and is no error.
[[nodiscard]] std::optional<bool> txn_succeeded(const Reply& reply);
/// A refusal that may pass by itself: nothing came of the request, but the same may succeed a little later.
[[nodiscard]] bool may_pass(Errc code);
/// Waits for `span`. Errors: cancelled, deadline_passed, shutting_down.
Task<Result<bool>> pause(Store& store, Duration span, Call call);

/// Whether a wait that failed with `error` should begin again: an outage caused it, and the call may go on.
[[nodiscard]] bool should_begin_again(const Store& store, const Call& call, const Error& error);
/// The error of a wait whose last attempt failed with `error`; always definite.
[[nodiscard]] Error end_of_wait(const Store& store, const Call& call, Error error);

/// Runs the task that `attempt(call)` makes, and again after each failure that an outage caused. A failed attempt must leave
/// nothing behind.
template <class T, class Attempt>
Task<Result<T>> outlast_outages(Store& store, Call call, Attempt attempt) {
  call = with_time_to_ask(store, std::move(call));
  while (true) {
    Result<T> result = co_await attempt(call);
    if (result) co_return result;
    if (!should_begin_again(store, call, result.error())) co_return fail(end_of_wait(store, call, std::move(result.error())));
    const Result<bool> rested = co_await pause(store, milliseconds(50), call);
    if (rested) continue;
    co_return fail(rested.error().code == deadline_passed ? end_of_wait(store, call, std::move(result.error())) : rested.error());
  }
}

/// A timer that is cancelled when this goes.
class Timer {
 public:
  Timer(Store& store, Instant when, std::function<void()> work);
  ~Timer();
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

 private:
  Store& store_;
  TimerId id_;
  std::shared_ptr<bool> rung_ = std::make_shared<bool>(false);
};

/// A watch that ends when this goes; `notice` is not called afterwards.
class WatchHold {
 public:
  WatchHold() = default;
  WatchHold(Store& store, client::LocalWatchId id) : store_(&store), id_(id) {}
  WatchHold(WatchHold&& other) noexcept : store_(std::exchange(other.store_, nullptr)), id_(other.id_) {}
  WatchHold& operator=(WatchHold&& other) noexcept {
    if (this != &other) {
      end();
      store_ = std::exchange(other.store_, nullptr);
      id_ = other.id_;
    }
    return *this;
  }
  ~WatchHold() { end(); }
  void end() {
    if (Store* const store = std::exchange(store_, nullptr)) store->unwatch(id_);
  }

 private:
  Store* store_ = nullptr;
  client::LocalWatchId id_;
};

}  // namespace conclave::recipes::core
