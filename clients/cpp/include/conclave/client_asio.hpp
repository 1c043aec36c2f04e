#pragma once

#include <optional>
#include <string>
#include <utility>

#include "conclave/asio_operation.hpp"
#include "conclave/client.hpp"

/// The awaitable form: initiating functions that take any completion token of Asio or Boost.Asio (asio_operation.hpp).
///
///     auto put = co_await conclave::async_put(client, "a", "1", asio::use_awaitable);
///     if (!put) co_return put.error();
///
/// They complete on the token's associated executor. Cancelling through the token's slot is the same as CallOptions::stop. The client
/// must exist when an operation starts. Afterwards the client and the execution context may be destroyed in either order: without
/// the client the operation completes with an error, and without the context it is cancelled and its handler is destroyed.
namespace conclave {

/// Any request. Completes with Result<Response<T>>.
template <class T, class Token>
auto async_execute(Client& client, Request request, std::optional<std::chrono::milliseconds> timeout, Token&& token) {
  auto start = [&client, request = std::move(request), timeout](auto done, std::stop_token stop) mutable {
    client.execute(
        std::move(request), timeout, [done](Result<Reply> reply) { done(response_as<T>(std::move(reply))); }, std::move(stop));
  };
  return detail::initiate<Response<T>>(std::move(start), {}, std::forward<Token>(token));
}

template <class Token>
auto async_put(Client& client, std::string key, std::string value, Token&& token) {
  return async_execute<PutResult>(client, Write{PutOp{std::move(key), std::move(value)}}, {}, std::forward<Token>(token));
}
template <class Token>
auto async_get(Client& client, std::string key, Token&& token) {
  auto start = [&client, key = std::move(key)](auto done, std::stop_token stop) mutable {
    const auto convert = [done](Result<Reply> reply) {
      auto range = response_as<RangeResult>(std::move(reply));
      if (!range) return done(fail(std::move(range.error())));
      Response<GetResult> found{{}, range->header};
      if (!range->kvs.empty()) found.kv = std::move(range->kvs.front());
      done(std::move(found));
    };
    client.execute(Read{RangeOp{Keys::one(std::move(key))}}, {}, convert, std::move(stop));
  };
  return detail::initiate<Response<GetResult>>(std::move(start), {}, std::forward<Token>(token));
}
template <class Token>
auto async_range(Client& client, RangeOp op, Token&& token) {
  return async_execute<RangeResult>(client, Read{std::move(op)}, {}, std::forward<Token>(token));
}
template <class Token>
auto async_erase(Client& client, Keys keys, Token&& token) {
  return async_execute<DeleteResult>(client, Write{DeleteOp{std::move(keys)}}, {}, std::forward<Token>(token));
}
template <class Token>
auto async_txn(Client& client, Txn txn, Token&& token) {
  return async_execute<TxnResult>(client, Write{std::move(txn)}, {}, std::forward<Token>(token));
}

/// As Client::lease(): a lease that is kept alive.
template <class Token>
auto async_lease(Client& client, std::chrono::milliseconds ttl, Token&& token) {
  const auto start = [&client, ttl](auto done, std::stop_token stop) {
    client.lease(std::move(done), ttl, {}, {}, {{}, {}, std::move(stop)});
  };
  return detail::initiate<Lease>(start, {}, std::forward<Token>(token));
}
/// As Lease::wait_lost().
template <class Token>
auto async_wait_lost(Lease& lease, Token&& token) {
  const auto start = [&lease](auto done, std::stop_token stop) { lease.wait_lost(std::move(done), std::move(stop)); };
  return detail::initiate<void>(start, {}, std::forward<Token>(token));
}

}  // namespace conclave
