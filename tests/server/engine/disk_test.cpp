#include <algorithm>
#include <optional>
#include <vector>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

/// Members that want a checkpoint after 60 s; their fake stores only count what they are asked.
Bench with_checkpoints_after_a_minute() {
  return Bench(3, [](Config& config) { config.checkpoint_interval = seconds(60); });
}

int checkpoints(Bench& bench) {
  int count = 0;
  for (std::size_t i = 0; i < 3; ++i) count += bench[i].state.checkpoints;
  return count;
}

/// The one member that makes a checkpoint, of those that were not `done`.
std::optional<std::size_t> busy(Bench& bench, const std::vector<std::size_t>& done) {
  std::optional<std::size_t> found;
  for (std::size_t i = 0; i < 3; ++i) {
    if (bench[i].state.checkpoints == 0 || std::find(done.begin(), done.end(), i) != done.end()) continue;
    if (found) return std::nullopt;
    found = i;
  }
  return found;
}

void finish_checkpoint(Bench& bench) {
  const auto& machine = bench[0].engine->machine();
  bench[0].engine->deliver(CheckpointDone{{machine.meta().applied_term, machine.applied()}, 1});
  bench.settle();
}

}  // namespace

TEST_CASE("a leader whose disk stalls commits on the others' disks, and hands over only after ten election timeouts") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  const Term term = bench[leader].engine->core().term();
  bench[leader].disk_stopped = true;
  for (int i = 0; i < 450; ++i) {
    const Revision before = bench[leader].engine->machine().revision();
    const RequestId put = bench.write(leader, "put a 1");
    bench.run(milliseconds(20));
    REQUIRE(bench.response(leader, put) != nullptr);
    REQUIRE(bench[leader].engine->machine().revision() == before.next());
  }
  CHECK(bench[leader].engine->status().alarms == std::vector<std::string>{"disk-stalled"});
  const bool stays_stalled = GENERATE(false, true);
  bench[leader].disk_stopped = stays_stalled;
  bench.run(milliseconds(1100));
  CHECK(bench[leader].engine->core().is_leader() == !stays_stalled);
  CHECK((bench[bench.leader()].engine->core().term() == term) == !stays_stalled);
  bench[leader].disk_stopped = false;
  bench.run(seconds(1));
  CHECK(bench[leader].engine->status().alarms.empty());
}

TEST_CASE("a leader keeps only so many bytes for its stalled disk, and then hands over") {
  Bench bench(3, [](Config& config) { config.unflushed_bytes_max = 10'000; });
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  const Revision before = bench[leader].engine->machine().revision();
  bench[leader].disk_stopped = true;
  for (int i = 0; i < 20; ++i) {
    bench.write(leader, "put a " + std::string(3000, 'v'));
    bench.run(milliseconds(20));
  }
  CHECK(bench[leader].engine->machine().revision() == before.plus(4));
  bench.run(milliseconds(600));
  CHECK(bench.leader() != leader);
}

TEST_CASE("a write that a leader with a stalled disk needs its own disk for is not acknowledged") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  bench[leader].disk_stopped = bench[(leader + 1) % 3].cut_off = true;
  const RequestId put = bench.write(leader, "put a 1");
  bench.run(seconds(3));
  CHECK(bench.response(leader, put) == nullptr);
  bench[leader].disk_stopped = false;
  bench.run(milliseconds(20));
  CHECK(bench.response(leader, put) != nullptr);
}

TEST_CASE("a leader that is short of space waits until its only successor keeps up, and then hands over under load") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t successor = (leader + 1) % 3;
  const raft::Core& core = bench[leader].engine->core();
  bench.run(milliseconds(500));
  bench[successor].disk_stopped = true;
  bench[(leader + 2) % 3].engine->deliver(DiskSpace{.low = true});
  bench.write(leader, "put a 1");
  bench.run(seconds(2));
  bench[leader].engine->deliver(DiskSpace{.low = true});
  for (int tick = 0; tick < 300; ++tick) {
    bench.run(milliseconds(10));
    REQUIRE_FALSE(core.status().transferring);
  }

  // The successor's disk works in bursts, and a write follows each burst, so no tick finds it with all that is committed.
  for (int burst = 0; !core.status().transferring; ++burst) {
    REQUIRE(burst < 20);
    bench[successor].disk_stopped = false;
    bench.settle();
    bench[successor].disk_stopped = true;
    const Index before = core.status().committed;
    bench.write(leader, "del a");
    bench.settle();
    REQUIRE(core.status().committed > before);
    bench.run(milliseconds(50));
  }
  bench[successor].disk_stopped = false;
  bench.run(milliseconds(100));
  CHECK(bench.leader() == successor);
}

TEST_CASE("a leader stays when the disks of all members stall together") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  const Term term = bench[leader].engine->core().term();
  for (std::size_t member = 0; member < 3; ++member) bench[member].disk_stopped = true;
  const RequestId put = bench.write(leader, "put a 1");
  bench.run(milliseconds(GENERATE(900, 12'000)));
  for (std::size_t member = 0; member < 3; ++member) bench[member].disk_stopped = member == leader;
  bench.run(milliseconds(200));
  bench[leader].disk_stopped = false;
  bench.run(seconds(2));
  CHECK(bench.response(leader, put) != nullptr);
  CHECK(bench[leader].engine->core().term() == term);
}

TEST_CASE("a member without a leader counts the writes in its log, which others may have acknowledged") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  const Engine& engine = *bench[leader].engine;
  const Revision before = engine.machine().revision();
  bench[leader].cut_off = true;
  const bool is_leased = GENERATE(true, false);
  bench.write(leader, is_leased ? "put a 1 7" : "put a 1");
  bench.write(leader, "expire 7");
  bench.run(seconds(3));
  CHECK(engine.machine().revision() == before);
  CHECK(engine.revision_with_log() == before.plus(is_leased ? 2 : 1));
}

TEST_CASE("checkpoints that are due together are made one after the other") {
  Bench bench = with_checkpoints_after_a_minute();
  const std::size_t leader = bench.elect();
  bench.write(leader, "put a 1");
  std::vector<std::size_t> done;
  bench.run(seconds(60));
  for (int turn = 1; turn <= 3; ++turn) {
    bench.run(seconds(1));
    CHECK(checkpoints(bench) == turn);
    const auto now = busy(bench, done);
    REQUIRE(now.has_value());
    done.push_back(*now);
    bench.write(leader, "put a 1");  // there is always something to save
    bench.settle();
    bench[*now].engine->deliver(CheckpointDone{{Term(1), Index(2)}, 1});
  }
}

TEST_CASE("a member without a leader does not wait for a turn for ever") {
  Bench bench = with_checkpoints_after_a_minute();
  const std::size_t leader = bench.elect();
  bench.write(leader, "put a 1");
  bench.settle();
  const std::size_t alone = (leader + 1) % 3;
  bench[alone].cut_off = true;
  bench.run(seconds(95));
  CHECK(bench[alone].state.checkpoints == 1);
}

TEST_CASE("the log may grow as large as twice the data before a checkpoint, within bounds") {
  Bench bench(1, [](Config& config) {
    config.checkpoint_interval = std::chrono::hours(1);
    config.checkpoint_log_bytes = 1'000;
    config.checkpoint_log_bytes_max = 5'000;
  });
  bench.elect();
  const auto checkpoints_after = [&](const std::string& words, std::size_t log_bytes) {
    bench[0].log_write_bytes = log_bytes;
    bench.write(0, words);
    bench.run(milliseconds(10));
    return bench[0].state.checkpoints;
  };

  CHECK(checkpoints_after("put a 1", 1'000) == 1);  // little data: the smaller bound
  finish_checkpoint(bench);
  CHECK(checkpoints_after("put a " + std::string(1'500, 'x'), 2'500) == 1);
  CHECK(checkpoints_after("put b 1", 1'500) == 2);
  finish_checkpoint(bench);
  CHECK(checkpoints_after("put a " + std::string(9'000, 'x'), 4'500) == 2);
  CHECK(checkpoints_after("put b 1", 500) == 3);  // the greater bound
}

TEST_CASE("the time until a checkpoint begins with the first change that the last one does not hold") {
  Bench bench(1, [](Config& config) { config.checkpoint_interval = seconds(60); });
  bench.elect();
  bench.write(0, "put a 1");
  bench.run(seconds(61));
  REQUIRE(bench[0].state.checkpoints == 1);
  finish_checkpoint(bench);
  bench.run(seconds(200));
  bench.write(0, "put a 2");
  bench.run(seconds(40));
  CHECK(bench[0].state.checkpoints == 1);
  bench.run(seconds(21));
  CHECK(bench[0].state.checkpoints == 2);
}

TEST_CASE("the log is kept for other members up to a number of bytes") {
  static const std::size_t entry_bytes = raft::size_of({{}, Bytes(std::string("123"))});  // the bench's entries hold only a number
  Bench bench(1, [](Config& config) { config.log_keep_bytes = 10 * entry_bytes; });
  bench.elect();
  for (int count = 0; count < 150; ++count) {
    bench.write(0, "put a 1");
    bench.settle();
  }
  finish_checkpoint(bench);
  CHECK(bench[0].engine->machine().applied().minus(bench[0].log.cut_to.index) == 10);
}

TEST_CASE("what was written during a long snapshot transfer is kept for its receiver, but not for ever") {
  Bench bench(3, [](Config& config) { config.log_keep_entries = 2; });
  const std::size_t leader = bench.elect();
  Engine& engine = *bench[leader].engine;
  const std::size_t away = (leader + 1) % 3;
  const MemberId peer(away + 1);
  const auto applied = [&] { return raft::EntryId{engine.machine().meta().applied_term, engine.machine().applied()}; };
  const auto cut_after = [&](int puts) {
    for (; puts > 0; --puts) {
      bench.write(leader, "put a 1");
      bench.settle();
    }
    engine.deliver(CheckpointDone{applied(), 1});
    bench.run(milliseconds(10));
    return bench[leader].log.cut_to.index;
  };
  bench[away].cut_off = true;
  cut_after(200);
  engine.deliver(PeerSaid{peer, raft::HeartbeatReply{engine.core().term()}});
  engine.deliver(PeerSaid{peer, raft::AppendReply{engine.core().term(), false, applied().index, {}}});
  bench.run(milliseconds(10));
  REQUIRE(bench[leader].snapshots.reads.size() == 1);
  const raft::SnapshotMeta snapshot{applied(), engine.core().membership(), 1};
  engine.deliver(SnapshotChunkRead{peer, raft::SnapshotChunk{{}, snapshot, 0, Bytes("x"), true}});
  bench.run(milliseconds(10));
  CHECK(cut_after(100) <= snapshot.last.index);
  engine.deliver(PeerSaid{peer, raft::SnapshotReply{engine.core().term(), snapshot.last, 1, true}});
  bench.run(milliseconds(10));
  CHECK(cut_after(50) == snapshot.last.index);
  CHECK(cut_after(100) > snapshot.last.index);
}

TEST_CASE("the log is kept for a backup that is behind, but not for ever") {
  Bench bench(1, [](Config& config) { config.log_keep_entries = 2; });
  bench.elect();
  const auto cut_after = [&](int puts, const BackupNews& news) {
    for (; puts > 0; --puts) {
      bench.write(0, "put a 1");
      bench.settle();
    }
    bench[0].engine->deliver(news);
    finish_checkpoint(bench);
    return bench[0].log.cut_to.index;
  };
  CHECK(cut_after(10, {seconds(9), Index(4)}) == Index(4));
  const Index kept_for_others(bench[0].engine->machine().applied().value() - 2);
  CHECK(cut_after(0, {}) == kept_for_others);
  const Index bound = cut_after(60, {seconds(99), kept_for_others});
  CHECK(bound.value() == bench[0].engine->machine().applied().value() - 20);
}
