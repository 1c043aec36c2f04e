#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "conclave/client/store.hpp"
#include "conclave/prompt_results.hpp"

namespace conclave {

/// A client's Store, and the way onto the thread on which it may be used. Client::loop() returns it. is_closed() may be called from
/// any thread.
///
/// Work that is posted to Client::loop(), and the callbacks of its Store, are callbacks of the program like all others: they run in
/// order on one thread, and wait while another one blocks.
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

  /// Any thread: the port of the library's own recipes. What is given to it runs in the event loop itself, which goes on while a
  /// callback of the program blocks. So it must not block, and must share no data with callbacks without a lock.
  [[nodiscard]] virtual std::shared_ptr<ClientLoop> recipe_loop() = 0;
  /// On the client's thread: queues a callback of the program, which may block. Callbacks run in order, one at a time.
  virtual void call_back(Work callback) = 0;
  /// On the client's thread: runs `wake`, which must not block, after the callbacks that are queued, or after 50 ms if they last.
  virtual void hand_over(Work wake) = 0;
  /// On the client's thread: requests the stop outside the loop, because stop callbacks may block.
  virtual void request_stop(std::stop_source source) = 0;

  /// On the client's thread: gives an operation's result to `done`. `is_prompt`: PromptResults::are_wanted() when it was started.
  template <class T>
  void deliver(std::function<void(T)> done, T result, bool is_prompt) {
    Work call = [done = std::move(done), result = std::make_shared<T>(std::move(result))] { done(std::move(*result)); };
    is_prompt ? hand_over(std::move(call)) : call_back(std::move(call));
  }
};

}  // namespace conclave
