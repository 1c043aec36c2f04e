#pragma once

#include <asio/async_result.hpp>
#include <asio/awaitable.hpp>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <memory>
#include <utility>

namespace conclave::http {

/// Calls `start(done)` and suspends until `done` is called, at once or later. The result is always posted to the executor, because
/// a coroutine must not be resumed inside the call that suspends it.
template <class Value, class Start>
asio::awaitable<Value> suspended(Start start) {
  const auto executor = co_await asio::this_coro::executor;
  auto initiate = [executor, &start](auto handler) {
    auto shared = std::make_shared<decltype(handler)>(std::move(handler));
    start([executor, shared](Value value) {
      asio::post(executor, [shared, value = std::move(value)]() mutable { std::move (*shared)(std::move(value)); });
    });
  };
  auto value = co_await asio::async_initiate<decltype(asio::use_awaitable), void(Value)>(std::move(initiate), asio::use_awaitable);
  co_return value;
}

}  // namespace conclave::http
