#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

std::string value_of(const mvcc::Response* response) {
  if (response == nullptr) return "(none)";
  const auto& range = std::get<mvcc::RangeResult>(response->body);
  return range.kvs.empty() ? "(missing)" : std::string(range.kvs.front()->value());
}

}  // namespace

TEST_CASE("a linearizable read on a follower sees every write that was answered before it") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  const RequestId put = bench.write(leader, "put a 1");
  bench.settle();
  REQUIRE(bench.response(leader, put) != nullptr);
  const RequestId get = bench.get(follower, "a");
  bench.run(milliseconds(300));
  CHECK(value_of(bench.response(follower, get)) == "1");
}

TEST_CASE("linearizable reads that wait together share one round") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::uint64_t before = bench[leader].engine->counters().read_rounds;
  for (int i = 0; i < 20; ++i) {
    ReadRequest read;
    read.query = mvcc::RangeOp{};
    bench[leader].engine->deliver(ClientAsked{Bench::connection, RequestId(1000U + static_cast<unsigned>(i)), std::move(read)});
  }
  bench.run(milliseconds(100));
  CHECK(bench[leader].engine->counters().read_rounds == before + 1);
}

TEST_CASE("a leader without a quorum grants no linearizable read, but serves its own state") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.write(leader, "put a 1");
  bench.settle();
  bench[leader].cut_off = true;
  const RequestId linearizable = bench.get(leader, "a");
  const RequestId local = bench.get(leader, "a", Consistency::serializable);
  bench.run(seconds(4));
  CHECK(bench.refusal(leader, linearizable) == Errc::no_leader);
  CHECK(value_of(bench.response(leader, local)) == "1");
}

TEST_CASE("a read waits for a leader that is no slower than a long election timeout allows") {
  Bench bench(3, [](Config& config) { config.election_timeout = seconds(5); });
  bench.run(seconds(20));
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  bench.write(leader, "put a 1");
  bench.run(milliseconds(300));
  bench[leader].paused = true;
  const RequestId get = bench.get(follower, "a");
  bench.run(seconds(4));
  REQUIRE(bench.reply(follower, get) == nullptr);
  bench[leader].paused = false;
  bench.run(seconds(1));
  CHECK(value_of(bench.response(follower, get)) == "1");
}

TEST_CASE("a read for at least a revision waits until the member has it") {
  Bench bench(1);
  bench.elect();
  const RequestId get = bench.get(0, "b", Consistency::at_least_revision, Revision(2));
  bench.write(0, "put a 1");
  bench.settle();
  CHECK(bench.reply(0, get) == nullptr);
  bench.write(0, "put b 2");
  bench.settle();
  CHECK(value_of(bench.response(0, get)) == "2");
}

TEST_CASE("a read whose leader is lost is asked again of the next one") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  bench.write(leader, "put a 1");
  bench.run(milliseconds(300));
  bench[leader].cut_off = true;
  bench[follower].engine->deliver(PeerClosed{MemberId(leader + 1), true});
  bench[(leader + 2) % 3].engine->deliver(PeerClosed{MemberId(leader + 1), true});
  const RequestId get = bench.get(follower, "a");
  bench.run(milliseconds(1500));
  CHECK(value_of(bench.response(follower, get)) == "1");
}

TEST_CASE("a member whose clients all left hears of commits later, and at once when one asks it again") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  const auto commit_one = [&] {
    bench.write(leader, "put a 1");
    bench.settle();
    return bench[leader].engine->machine().applied();
  };
  const auto is_told = [&] {
    const Index committed = commit_one();
    return bench[follower].engine->machine().applied() == committed;
  };
  CHECK(is_told());
  bench[follower].engine->deliver(ClientClosed{Bench::connection});
  bench.settle();
  CHECK(is_told());  // the client may come back
  bench.run(seconds(2));
  CHECK_FALSE(is_told());
  bench.run(milliseconds(200));
  CHECK(bench[follower].engine->machine().applied() == bench[leader].engine->machine().applied());  // a heartbeat told

  CHECK_FALSE(is_told());
  bench[follower].engine->deliver(ClientConnected{Bench::connection, {}});
  const RequestId get = bench.get(follower, "a");
  bench.settle();
  CHECK(value_of(bench.response(follower, get)) == "1");
  CHECK(is_told());
}

namespace {

constexpr std::size_t few = 5;

/// Reads that cannot be answered yet, each in another stage of its way.
struct Stuck {
  explicit Stuck(std::size_t members)
      : bench(members, [](Config& config) {
          config.reads_waiting_max = few;
          config.machine.history_window_bytes = 400;
        }) {
    leader = bench.elect();
    for (int i = 1; i <= 40; ++i) {
      bench.write(leader, "put a x");
      bench.settle();
    }
    bench.run(milliseconds(200));
  }

  /// Whether exactly as many as may wait are not refused.
  [[nodiscard]] bool is_bounded(std::size_t node, const std::function<RequestId()>& ask) {
    for (std::size_t count = 0; count < few; ++count) {
      const RequestId waits = ask();
      bench.settle();
      if (bench.reply(node, waits) != nullptr) return false;
    }
    const RequestId refused = ask();
    bench.settle();
    return bench.refusal(node, refused) == Errc::overloaded;
  }

  Bench bench;
  std::size_t leader = 0;
};

}  // namespace

TEST_CASE("reads that wait are bounded, for whatever they wait") {
  SECTION("for a leader to ask") {
    Stuck stuck(3);
    for (std::size_t node = 0; node < 3; ++node) stuck.bench[node].cut_off = true;
    stuck.bench.run(seconds(4));
    CHECK(stuck.is_bounded(0, [&] { return stuck.bench.get(0, "a"); }));
  }
  SECTION("for a round of the leader") {
    Stuck stuck(3);
    stuck.bench[stuck.leader].cut_off = true;
    CHECK(stuck.is_bounded(stuck.leader, [&] { return stuck.bench.get(stuck.leader, "a"); }));
  }
  SECTION("for the leader's answer") {
    Stuck stuck(3);
    const std::size_t follower = (stuck.leader + 1) % 3;
    stuck.bench[follower].cut_off = true;
    CHECK(stuck.is_bounded(follower, [&] { return stuck.bench.get(follower, "a"); }));
  }
  SECTION("for an index to be applied") {
    Stuck stuck(3);
    const std::size_t follower = (stuck.leader + 1) % 3;
    auto& node = stuck.bench[follower];
    node.cut_off = true;
    CHECK(stuck.is_bounded(follower, [&] {
      const RequestId request = stuck.bench.get(follower, "a");
      for (const auto& [to, message] : node.peers.sent)
        if (const auto* ask = std::get_if<ReadIndexAsk>(&message))
          node.engine->deliver(PeerSaid{to, ReadIndexAnswer{ask->round, true, Index(1'000'000)}});
      return request;
    }));
  }
  SECTION("for a revision") {
    Stuck stuck(1);
    CHECK(stuck.is_bounded(0, [&] { return stuck.bench.get(0, "a", Consistency::at_least_revision, Revision(1000)); }));
  }
  SECTION("for history from the disk") {
    Stuck stuck(1);
    std::vector<RequestId> asked;
    const auto ask = [&] {
      ReadRequest read;
      read.backing = Bytes(std::string("a"));
      read.consistency = Consistency::serializable;
      mvcc::RangeOp op;
      op.keys.begin = read.backing.view();
      op.at = Revision(2);
      read.query = op;
      return asked.emplace_back(stuck.bench.ask(0, std::move(read)));
    };
    CHECK(stuck.is_bounded(0, ask));
    stuck.bench[0].engine->deliver(ShutdownAsked{});
    stuck.bench.settle();
    CHECK(stuck.bench.refusal(0, asked.front()) == Errc::shutting_down);
  }
}

TEST_CASE("reads that were answered make room for others") {
  Stuck stuck(3);
  for (std::size_t count = 0; count < 4 * few; ++count) {
    const RequestId get = stuck.bench.get(stuck.leader, "a");
    stuck.bench.settle();
    CHECK(value_of(stuck.bench.response(stuck.leader, get)) == "x");
  }
}
