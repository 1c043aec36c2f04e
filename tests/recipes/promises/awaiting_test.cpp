#include <array>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>

#include "conclave/client_asio.hpp"
#include "conclave/recipes/asio.hpp"
#include "members.hpp"

namespace conclave::test {
namespace {

using namespace recipes;
using namespace asio::experimental::awaitable_operators;

asio::awaitable<void> stand_by(Election& election, std::string& outcome) {
  outcome = code_of(co_await async_campaign(election, "second", Wait(), asio::use_awaitable));
}

asio::awaitable<void> get_or_give_up(Client& client, std::size_t& winner) {
  asio::steady_timer timer(co_await asio::this_coro::executor, 50ms);
  winner = (co_await (async_get(client, "a", asio::use_awaitable) || timer.async_wait(asio::use_awaitable))).index();
}

}  // namespace

TEST_CASE("the client and the executor may be destroyed in either order while a call is pending") {
  Members members;
  const Leadership leader = must(Election(members.client, "a").campaign("first"));
  std::optional<Client> client = members.another();
  Election election(*client, "a");
  std::string outcome = "pending";
  auto io = std::make_unique<asio::io_context>();
  asio::co_spawn(*io, stand_by(election, outcome), asio::detached);
  REQUIRE(await(20s, [&] { return io->poll(), members.count("/conclave/election/") == 2; }));
  if (GENERATE(true, false)) {
    io.reset();
    CHECK(await(20s, [&] { return members.count("/conclave/election/") == 1; }));
    client.reset();
    CHECK(outcome == "pending");
  } else {
    client.reset();
    io->run();
    CHECK(outcome == "shutting down");
  }
}

TEST_CASE("an awaited request ends with the timer that it races") {
  Members members;
  Client client = must(members.cluster.client({.request_timeout = 1h}));
  must(members.cluster.pause(0));
  asio::io_context io;
  std::size_t winner = 0;
  asio::co_spawn(io, get_or_give_up(client, winner), asio::detached);
  io.run_for(30s);
  CHECK(winner == 1);
}

TEST_CASE("an item or an event that arrives together with the cancellation is kept for the next call") {
  Members members;
  WorkQueue queue(members.client, "a");
  WatchStream stream(members.client, {.keys = Keys::one("a")});
  must(stream.ready());
  must(queue.push("work", {.attempts_max = 1}));
  must(members.client.put("a", "1"));
  asio::io_context io;
  std::array<asio::cancellation_signal, 2> signals;
  std::vector<std::string> outcomes;
  const auto note = [&](asio::cancellation_signal& signal) {
    return asio::bind_executor(
        io, asio::bind_cancellation_slot(signal.slot(), [&](auto result) { outcomes.push_back(code_of(result)); }));
  };
  async_take(queue, {}, {}, note(signals[0]));
  async_next(stream, {}, note(signals[1]));
  REQUIRE(await(20s, [&] { return must(queue.counts()).taken == 1; }));
  for (auto& signal : signals) signal.emit(asio::cancellation_type::terminal);
  io.run();
  CHECK(outcomes == std::vector<std::string>{"cancelled", "cancelled"});
  CHECK(must(queue.take({}, {20s})).attempt() == 1);
  CHECK(must(stream.next({20s})).events.at(0).kv.value == "1");
}

TEST_CASE("the newer calls have awaitable forms") {
  Members members;
  Client& client = members.client;
  asio::io_context io;
  const auto result_of = [&](auto begin) {
    std::string outcome;
    begin(asio::bind_executor(io, [&](auto result) { outcome = code_of(result); }));
    io.restart();
    io.run();
    return outcome;
  };
  WorkQueue queue(client, "a");
  MultiLock both(client, {"a", "b"});
  Partitions group(client, "a", {"x"});
  Election election(client, "a");
  Semaphore semaphore(client, "a");
  Hold hold = must(Mutex(client, "c").lock());
  const Update nothing{{"a"}, [](const Values&) { return std::vector<Op>(); }};
  CHECK(result_of([&](auto token) { async_put(client, "a", "1", token); }) == "ok");
  CHECK(result_of([&](auto token) { async_range(client, {Keys::all()}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_erase(client, Keys::one(hold.key()), token); }) == "ok");
  CHECK(result_of([&](auto token) { async_wait_lost(hold, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_txn(client, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_lease(client, 10s, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_update(client, nothing, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_lock(both, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_next(group, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_leave(group, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_next_leader(election, Leader{"gone", {}, {}, "", ""}, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_remove(semaphore, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_push_batch(queue, {{"a"}, {"b"}}, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_take_batch(queue, 2, {}, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_acknowledge_batch(queue, {}, {}, token); }) == "ok");
  CHECK(result_of([&](auto token) { async_purge(queue, Purge::waiting, {}, token); }) == "ok");
}

}  // namespace conclave::test
