#pragma once

#include <memory>
#include <stop_token>

namespace conclave {

/// A stop source for signal handlers. std::stop_source::request_stop() is not safe there, because it runs callbacks that lock and
/// allocate.
///
///     static conclave::SignalStop stop;
///     std::signal(SIGTERM, [](int) { stop.request(); });
///     auto lock = conclave::recipes::Mutex(client, "reports").lock({.stop = stop.token()});
///
/// A thread of the library passes the request on to the token. All functions may be called from any thread.
class SignalStop {
 public:
  SignalStop();
  ~SignalStop();
  SignalStop(const SignalStop&) = delete;
  SignalStop& operator=(const SignalStop&) = delete;

  /// Asks for the stop. Async-signal-safe.
  void request() noexcept;
  /// True from the moment of request(). Async-signal-safe.
  [[nodiscard]] bool is_requested() const noexcept;
  /// The token to give to calls. It is stopped shortly after request().
  [[nodiscard]] std::stop_token token() const;

  /// Passes on now what was requested of any SignalStop, on the calling thread. Not for signal handlers.
  static void flush();

  struct State;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace conclave
