// A coroutine that follows a prefix until the program ends, and a scan of the same keys.   awaited ENDPOINT...
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>
#include <conclave/client.hpp>
#include <conclave/range_scan.hpp>
#include <conclave/recipes/asio.hpp>
#include <cstdio>

namespace {

asio::awaitable<void> follow(conclave::recipes::WatchStream& changes, asio::io_context& io) {
  const conclave::recipes::Wait without_limit;
  while (true) {
    const auto next = co_await conclave::recipes::async_next(changes, without_limit, asio::use_awaitable);
    if (!next) co_return;
    for (const conclave::Event& event : next->events) std::printf("changed: %s\n", event.kv.key.c_str());
    io.stop();  // the next call is still pending when the context is destroyed, which is fine
  }
}

}  // namespace

int main(int count, char** words) {
  auto client = conclave::Client::open({.endpoints = {words + 1, words + count}});
  if (!client) return 1;
  conclave::recipes::WatchStream changes(*client, {.keys = conclave::Keys::prefix("news/")});
  if (!changes.ready() || !client->put("news/today", "sunny")) return 1;
  asio::io_context io;
  asio::co_spawn(io, follow(changes, io), asio::detached);
  io.run();
  for (const auto& kv : conclave::RangeScan(*client, conclave::Keys::prefix("news/t"))) {
    if (!kv) return 1;
    std::printf("%s is %s\n", kv->key.c_str(), kv->value.c_str());
  }
}
