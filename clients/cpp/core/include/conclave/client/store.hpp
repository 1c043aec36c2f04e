#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"
#include "conclave/client/request.hpp"
#include "conclave/client/types.hpp"

namespace conclave::client {

using OperationId = StrongId<struct OperationIdTag>;
using LocalWatchId = StrongId<struct LocalWatchIdTag>;
using TimerId = StrongId<struct TimerIdTag>;

/// A span that a program gave, such as milliseconds::max(), limited to a century so that it can be added to an Instant.
[[nodiscard]] constexpr milliseconds clamp_span(milliseconds span) {
  constexpr milliseconds century = std::chrono::hours(24 * 365 * 100);
  return std::clamp(span, -century, century);
}

/// The two halves of Store::queue_up(): the write, and the watch for its turn.
struct QueuedUp {
  OperationId place;
  LocalWatchId turn;
};

/// How safe a lease is, judged by the local clock alone.
enum class LeaseHealth : std::uint8_t {
  alive,
  jeopardy,  ///< no renewal was acknowledged for half a TTL
  lost,      ///< the server may have given it up: stop what depends on it
};

/// The callbacks for a lease that is kept alive.
struct LeaseObserver {
  /// The local deadline, by Store::now(): the lease is lost from then on. Called whenever a renewal extends it.
  std::function<void(Instant)> on_deadline;
  std::function<void(LeaseHealth)> on_health;  ///< called at every change
};

/// The port that recipes are written against: a client, seen from its own thread. The client implements it (Client::loop()), and so
/// does the simulation. All functions and all callbacks run on that thread, unless they say otherwise. A callback never runs inside
/// the call that registered it, and runs exactly once where a call promises one, even when the client is closed.
class Store {
 public:
  using Callback = std::function<void(Result<Reply>)>;
  using Notice = std::function<void(const WatchNotice&)>;

  virtual ~Store() = default;

  /// A clock that goes on while the machine sleeps; any thread.
  [[nodiscard]] virtual Instant now() const = 0;
  /// Milliseconds since 1970, for people, and for what is due at a time of day. No lease depends on it.
  [[nodiscard]] virtual std::int64_t wall_millis() const = 0;
  /// 64 random bits.
  [[nodiscard]] virtual std::uint64_t random() = 0;

  /// Sends the request and retries it until `deadline`. The error is then not_sent if no attempt can have taken effect, else
  /// timeout.
  virtual OperationId submit(Request request, Instant deadline, Callback done) = 0;
  /// `done` is called with cancelled, or with unknown_outcome if it is a write that may have been sent.
  virtual void cancel(OperationId operation) = 0;

  /// As Client::watch().
  virtual LocalWatchId watch(WatchOptions options, Notice notice) = 0;
  /// As Client::watch_turn().
  virtual LocalWatchId watch_turn(TurnOptions options, Notice notice) = 0;
  /// As Client::queue_up(): a write that creates a key, and the watch for that key's turn, in one round trip.
  virtual QueuedUp queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) = 0;
  /// Ends a watch; its callback is not called again.
  virtual void unwatch(LocalWatchId watch) = 0;

  /// Renews the lease from now on and reports to `observer`. `granted_at`: when its grant was sent. `ttl`: for how long a renewal
  /// counts; not more than was granted.
  virtual void keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<LeaseObserver> observer) = 0;
  /// Stops renewing the lease, without revoking it.
  virtual void forget_lease(LeaseId lease) = 0;

  /// Runs `work` once, at `when`, or as soon as the client is closed.
  virtual TimerId call_at(Instant when, std::function<void()> work) = 0;
  /// Cancels a timer that has not fired.
  virtual void cancel_timer(TimerId timer) = 0;

  /// From then on nothing is sent any more: submissions fail with shutting_down, watches have ended, timers fire at once.
  [[nodiscard]] virtual bool is_closed() const = 0;
  /// Why no server is reachable at the moment; empty if one is, as far as is known.
  [[nodiscard]] virtual std::string trouble() const { return {}; }
  /// Passes a warning to the program (ClientOptions::on_news).
  virtual void warn(const std::string& /*text*/) {}

  /// Called when a write with this guard alone was refused as fenced, before the write's own callback. Reserved for the Hub.
  std::function<void(const Guard&)> on_fenced;
};

}  // namespace conclave::client
