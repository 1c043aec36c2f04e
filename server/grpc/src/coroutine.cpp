#include "conclave/grpc/coroutine.hpp"

#include <asio/co_spawn.hpp>
#include <exception>

#include "conclave/http/suspended.hpp"

namespace conclave::grpc {
namespace {

void finish_with(const CallPtr& call, std::exception_ptr thrown, const Status& status) {
  call->finish(thrown ? Status{Code::internal, "internal error: the request handler failed"} : status);
}

}  // namespace

StreamHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr)> handler) {
  return [&io, handler = std::move(handler)](const CallPtr& call) {
    asio::co_spawn(io, handler(call),
                   [call](std::exception_ptr thrown, const Status& status) { finish_with(call, thrown, status); });
  };
}

UnaryHandler as_handler(asio::io_context& io, std::function<asio::awaitable<Status>(CallPtr, std::string)> handler) {
  return [&io, handler = std::move(handler)](const CallPtr& call, std::string request) {
    asio::co_spawn(io, handler(call, std::move(request)),
                   [call](std::exception_ptr thrown, const Status& status) { finish_with(call, thrown, status); });
  };
}

asio::awaitable<Call::Incoming> read(CallPtr call) {
  auto start = [call](auto done) { call->read(std::move(done)); };
  auto message = co_await http::suspended<Call::Incoming>(std::move(start));
  co_return message;
}

asio::awaitable<void> queued_below(CallPtr call, std::size_t bytes) {
  auto start = [call, bytes](auto done) { call->when_queued_below(bytes, [done]() mutable { done(true); }); };
  co_await http::suspended<bool>(std::move(start));
}

}  // namespace conclave::grpc
