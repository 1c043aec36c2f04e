#pragma once

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "conclave/client.hpp"
#include "conclave/client_loop.hpp"
#include "conclave/recipes/wait.hpp"
#include "conclave/recipes_core/hub.hpp"

/// How a recipe's coroutine becomes a callback or a blocking call. See "Write your own recipe" in docs/internals/recipes.md.
namespace conclave::recipes {

/// What a recipe object needs of its client. It keeps the loop and the hub, which all recipes on that loop share, in being.
struct Base {
  explicit Base(Client& client) : Base(client.loop()) {}
  explicit Base(std::shared_ptr<ClientLoop> port);
  std::shared_ptr<ClientLoop> loop;
  core::HubPtr hub;
};

/// HOST:PID of this process.
[[nodiscard]] std::string default_owner();

/// A stop token seen from the client's thread.
struct StopBridge {
  StopBridge(const std::stop_token& token, std::shared_ptr<ClientLoop> loop, std::shared_ptr<core::Signal> stop)
      : callback(token, [loop = std::move(loop), stop = std::move(stop)] { loop->post([stop] { stop->raise(); }); }) {}
  std::stop_callback<std::function<void()>> callback;
};

template <class T>
using Make = std::function<core::Task<Result<T>>(core::Call)>;

/// Starts what `make` makes in the client's loop, where `on_end` gets its result. False, and nothing is done, if the client is closed.
template <class T, class OnEnd>
[[nodiscard]] bool start_in_loop(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<T> make, OnEnd on_end) {
  core::Call call;
  if (wait.timeout) call.deadline = loop->now() + client::clamp_span(*wait.timeout);
  call.no_wait = wait.timeout && wait.timeout->count() <= 0;
  return loop->post([loop, token = wait.stop, call, make = std::move(make), on_end = std::move(on_end)] {
    const auto bridge = token.stop_possible() ? std::make_shared<StopBridge>(token, loop, call.stop) : nullptr;
    if (token.stop_requested()) call.stop->raise();
    core::start(make(call), [on_end, bridge](Result<T> result) { on_end(std::move(result)); });
  });
}

/// Starts what `make` makes, on the client's thread. `convert` runs in the loop, and makes of the coroutine's value what `done` is
/// told. `done` is a callback of the program, and is called once; at once, here, if the client is closed.
template <class T, class U, class Convert>
void run_and_convert(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<T> make, std::function<void(Result<U>)> done,
                     Convert convert) {
  const auto waiting = std::make_shared<decltype(done)>(std::move(done));
  auto on_end = [loop, waiting, convert = std::move(convert), is_prompt = PromptResults::are_wanted()](Result<T> result) {
    loop->deliver(std::exchange(*waiting, nullptr), result ? Result<U>(convert(std::move(*result))) : Result<U>(fail(result.error())),
                  is_prompt);
  };
  if (!start_in_loop<T>(loop, wait, std::move(make), std::move(on_end))) (*waiting)(fail(loop->why_closed()));
}

/// The same without a conversion.
template <class T, class Done>
void run(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<T> make, Done done) {
  const auto shared = std::make_shared<Done>(std::move(done));
  const auto tell = [shared](Result<T> result) { (*shared)(std::move(result)); };
  if (loop == loop->recipe_loop()) return run_and_convert<T, T>(loop, wait, std::move(make), tell, [](T value) { return value; });
  // The coroutine runs as a callback itself, and `done` may use its objects.
  if (!start_in_loop<T>(loop, wait, std::move(make), tell)) tell(Result<T>(fail(loop->why_closed())));
}
/// The same for what has no answer.
inline void run_to_end(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<bool> make,
                       std::function<void(Result<void>)> done) {
  run_and_convert<bool, void>(loop, wait, std::move(make), std::move(done), [](bool) { return Result<void>(); });
}

/// Waits for what `start` hands to its callback. Not on the client's own thread, which would wait for itself.
template <class T, class Start>
Result<T> blocking(const ClientLoop& loop, Start start) {
  if (loop.is_this_thread()) return fail(Errc::invalid_argument, ClientLoop::blocking_in_callback);
  const auto promise = std::make_shared<std::promise<Result<T>>>();
  auto future = promise->get_future();
  const PromptResults prompt;
  start([promise](Result<T> result) { promise->set_value(std::move(result)); });
  return future.get();
}

}  // namespace conclave::recipes
