#include "conclave/http/coroutine.hpp"

#include <asio/co_spawn.hpp>
#include <exception>

#include "conclave/http/suspended.hpp"

namespace conclave::http {
namespace {

asio::awaitable<void> run(CoHandler handler, ExchangePtr exchange) { co_await handler(std::move(exchange)); }

}  // namespace

Handler as_handler(asio::io_context& io, CoHandler handler) {
  return [&io, handler = std::move(handler)](const ExchangePtr& exchange) {
    asio::co_spawn(io, run(handler, exchange), [exchange](std::exception_ptr thrown) {
      if (thrown) exchange->refuse({500, "internal", "internal error: the request handler failed"});
    });
  };
}

asio::awaitable<Result<std::string>> read_body(ExchangePtr exchange) {
  auto start = [exchange](auto done) { exchange->read_body(std::move(done)); };
  auto body = co_await suspended<Result<std::string>>(std::move(start));
  co_return body;
}

asio::awaitable<Result<std::string>> read_piece(ExchangePtr exchange) {
  auto start = [exchange](auto done) { exchange->read_piece(std::move(done)); };
  auto piece = co_await suspended<Result<std::string>>(std::move(start));
  co_return piece;
}

asio::awaitable<void> queued_below(ExchangePtr exchange, std::size_t bytes) {
  auto start = [exchange, bytes](auto done) { exchange->when_queued_below(bytes, [done]() mutable { done(true); }); };
  co_await suspended<bool>(std::move(start));
}

}  // namespace conclave::http
