#include "conclave/engine/fair_queue.hpp"

#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

constexpr ConnectionId greedy_connection{2};

void flood_member(Bench& bench, std::size_t node, std::uint64_t count, const WriteRequest& write) {
  bench[node].engine->deliver(ClientConnected{greedy_connection, "greedy", "10.0.0.9:4"});
  for (std::uint64_t i = 1; i <= count; ++i) bench[node].engine->deliver(ClientAsked{greedy_connection, RequestId(i), write});
}

template <class Body>
std::size_t greedy_replies(Bench& bench, std::size_t node) {
  std::size_t count = 0;
  for (const auto& [key, bodies] : bench[node].clients.replies)
    count += key.first == greedy_connection && std::holds_alternative<Body>(bodies.front()) ? 1U : 0U;
  return count;
}

}  // namespace

TEST_CASE("flows with a backlog get equal shares of bytes, each in its own order") {
  FairQueue<int> queue;
  for (int i = 0; i < 100; ++i) queue.push({{}, 1}, Lane::small, 1000, i);
  for (int i = 0; i < 1000; ++i) queue.push({{}, 2}, Lane::small, 100, i);
  int of_first = 0;
  int of_second = 0;
  for (int i = 0; i < 550; ++i) {
    const auto item = queue.pop(Lane::small);
    REQUIRE(item.value == (item.bytes == 1000 ? of_first++ : of_second++));
  }
  CHECK(of_first == 50);
}

TEST_CASE("a small write waits behind a large one of its own client") {
  FairQueue<int> queue;
  queue.push({{}, 1}, Lane::large, 1'000'000, 1);
  queue.push({{}, 1}, Lane::small, 10, 2);
  CHECK(queue.front(Lane::small) == nullptr);
  CHECK(queue.pop(Lane::large).value == 1);
  CHECK(queue.pop(Lane::small).value == 2);
}

TEST_CASE("a flood delays neither small writes nor renewals, and is itself refused") {
  Bench bench(3, [](Config& config) {
    config.batch_bytes_max = config.small_write_bytes_max = 1000;
    config.window_bytes = 4000;
    config.pending_bytes_max = 200'000;
  });
  const std::size_t node = (bench.elect() + GENERATE(0U, 1U)) % 3;
  bench.run(milliseconds(200));
  WriteRequest greedy;
  SECTION("of large writes") { greedy.request = Bytes("put big " + std::string(2000, 'x')); }
  SECTION("of renewals") {
    greedy.is_renewal = true;
    for (std::uint64_t id = 1000; id < 1400; ++id) greedy.lease_ids.emplace_back(id);
  }
  flood_member(bench, node, 150, greedy);
  const RequestId write = bench.write(node, "put small 1");
  const RequestId renewal = bench.renew(node, LeaseId(5));
  bench.now += milliseconds(20);
  for (int step = 0; step < 1000 && (bench.reply(node, write) == nullptr || bench.reply(node, renewal) == nullptr); ++step)
    bench.step();
  CHECK(bench.response(node, write) != nullptr);
  CHECK(bench.response(node, renewal) != nullptr);
  CHECK(greedy_replies<mvcc::ResponsePtr>(bench, node) < 10);
  bench.run(milliseconds(100));
  CHECK(greedy_replies<mvcc::Refused>(bench, node) > 40);
  CHECK(greedy_replies<mvcc::Refused>(bench, node) + greedy_replies<mvcc::ResponsePtr>(bench, node) == 150);
  const ClientList list = bench[node].engine->clients();
  CHECK((list.total == 2 && list.clients.front().user == "greedy" && list.clients.front().requests == 150));
}

TEST_CASE("a client's large reads take turns with the reads of others") {
  Bench bench(1);
  bench.elect();
  bench.write(0, "put big " + std::string(600'000, 'x'));
  bench.settle();
  bench[0].engine->deliver(ClientConnected{greedy_connection, {}});
  for (std::uint64_t i = 1; i <= 20; ++i) {
    mvcc::RangeOp range;
    range.keys.begin = "big";
    ReadRequest read;
    read.query = range;
    bench[0].engine->deliver(ClientAsked{greedy_connection, RequestId(i), std::move(read)});
  }
  CHECK(bench.response(0, bench.get(0, "big")) != nullptr);
  CHECK(greedy_replies<mvcc::ResponsePtr>(bench, 0) == 2);
  bench.run(milliseconds(100));
  CHECK(greedy_replies<mvcc::ResponsePtr>(bench, 0) == 20);
}

}  // namespace conclave::engine::test
