#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <functional>

#include "conclave/grpc/services.hpp"

/// Adapters for handlers that are coroutines. They resume on the server's thread.
namespace conclave::grpc {

/// The handler finishes the call with the status that the coroutine returns, unless the call is already over.
[[nodiscard]] StreamHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr)> handler);
[[nodiscard]] UnaryHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr, std::string)> handler);

/// The next request message, as Call::read.
[[nodiscard]] asio::awaitable<Call::Incoming> read(CallPtr call);
/// Waits until fewer than `bytes` are queued for the client, or the call is over.
[[nodiscard]] asio::awaitable<void> queued_below(CallPtr call, std::size_t bytes);

}  // namespace conclave::grpc
