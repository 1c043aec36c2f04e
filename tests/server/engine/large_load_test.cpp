#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

LeaseId lease_of_three_seconds(Bench& bench, std::size_t node) {
  const RequestId request = bench.write(node, "grant 3000");
  bench.settle();
  return std::get<mvcc::LeaseGranted>(bench.response(node, request)->body).id;
}

}  // namespace

TEST_CASE("a lease whose renewal waits for the leader's slow disk does not expire") {
  Bench bench(1);
  bench.elect();
  const LeaseId lease = lease_of_three_seconds(bench, 0);
  bench[0].state.backlog = 3 * bench[0].config.state_backlog_bytes;
  const RequestId write = bench.write(0, "put a 1");
  bench.run(seconds(1));
  bench.renew(0, lease);
  bench.run(seconds(10));
  CHECK(bench.reply(0, write) == nullptr);
  bench[0].state.backlog = 0;
  bench.run(seconds(2));
  CHECK(bench.response(0, write) != nullptr);
  CHECK(bench[0].engine->machine().lease_count() == 1);
  bench.run(seconds(2));
  CHECK(bench[0].engine->machine().lease_count() == 0);
}

TEST_CASE("a follower with a slow disk accepts few entries that it cannot apply, and catches up later") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  Bench::Node& slow = bench[(leader + 1) % 3];
  slow.state.backlog = 3 * slow.config.state_backlog_bytes;
  for (int count = 0; count < 600; ++count) {
    bench.write(leader, "put a 1");
    bench.run(milliseconds(10));
  }
  CHECK(slow.engine->status().index.value() < 300);
  slow.state.backlog = 0;
  bench.run(seconds(3));
  CHECK(slow.engine->status().revision == bench[leader].engine->status().revision);
}

TEST_CASE("no events of another watch come between the frames of a revision") {
  Bench bench(1, [](Config& config) { config.event_frame_bytes = config.watch_queue_bytes_max = 1; });
  bench.elect();
  const LeaseId lease = lease_of_three_seconds(bench, 0);
  for (const std::string key : {"a1", "a2", "a3"}) bench.write(0, "put " + key + " x " + to_string(lease));
  bench.settle();
  for (const std::uint64_t id : {1U, 2U}) {
    WatchCreate create;
    create.id = WatchId(id);
    create.spec = {.kind = mvcc::KeySelector::Kind::prefix, .begin = "a", .end = {}};
    bench.ask(0, create);
  }
  bench.run(seconds(4));
  bench.write(0, "put a4 x");
  for (int round = 0; round < 20; ++round) {
    bench[0].engine->deliver(ClientWritten{Bench::connection, 1000});
    bench.run(milliseconds(10));
  }
  const std::vector<std::string>& pushed = bench[0].clients.pushed;
  REQUIRE(pushed.size() == 8);
  for (std::size_t next = 1; next < pushed.size(); ++next) {
    CAPTURE(pushed);
    if (pushed[next - 1].ends_with("...")) CHECK(pushed[next].substr(0, 4) == pushed[next - 1].substr(0, 4));
  }
}

}  // namespace conclave::engine::test
