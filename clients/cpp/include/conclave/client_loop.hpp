#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "conclave/client/store.hpp"

namespace conclave {

/// A client's Store, and the way onto the thread on which it may be used. Client::loop() returns it. is_closed() may be called from
/// any thread.
class ClientLoop : public client::Store {
 public:
  using Work = std::function<void()>;
  /// The error text for a call that would wait for its own thread.
  static constexpr const char* blocking_in_callback =
      "cannot make a blocking call from a callback of the client; use the asynchronous form";

  /// Any thread: runs `work` on the client's thread. False, and nothing is run, once the client is being closed; `work` then goes when
  /// nothing of the client runs on that thread any more, so that what it holds may be in use there until then.
  virtual bool post(Work work) = 0;
  /// Any thread: whether the caller runs on the client's thread.
  [[nodiscard]] virtual bool is_this_thread() const = 0;
  /// Any thread: the error to report when is_closed() or post() refuses.
  [[nodiscard]] virtual Error why_closed() const = 0;
  /// On the client's thread: `work` is called when the client is about to close and may still send.
  virtual void on_close(Work work) = 0;
  /// On the client's thread: before that, the client calls `busy` until it is false, or requests have stopped succeeding.
  virtual void delay_close(std::function<bool()> busy) = 0;
  /// On the client's thread: submit() with a stop token. Without `timeout` the client's own applies.
  virtual void submit_within(Request&& request, std::optional<milliseconds> timeout, Callback&& done,
                             const std::stop_token& stop) = 0;
  /// Any thread: the object that `make` returned at the first call; it lives as long as the loop. Reserved for recipes::Base.
  [[nodiscard]] virtual std::shared_ptr<void> attachment(const std::function<std::shared_ptr<void>(ClientLoop&)>& make) = 0;
};

}  // namespace conclave
