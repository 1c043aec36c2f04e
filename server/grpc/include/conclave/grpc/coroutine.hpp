#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <functional>

#include "conclave/grpc/services.hpp"

/// Calls for coroutines. Everything resumes on the thread of the server.
namespace conclave::grpc {

/// Finishes the call with what the coroutine returns, unless that happened already.
[[nodiscard]] StreamHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr)> handler);
[[nodiscard]] UnaryHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr, std::string)> handler);

/// The next request message, as Call::read.
[[nodiscard]] asio::awaitable<Call::Incoming> read(CallPtr call);
/// Waits until fewer than `bytes` wait for the client; also returns when the call is over.
[[nodiscard]] asio::awaitable<void> queued_below(CallPtr call, std::size_t bytes);

}  // namespace conclave::grpc
