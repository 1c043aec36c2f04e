/// How long the history is kept.
#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {

TEST_CASE("a retention of ten thousand compaction intervals is kept") {
  Bench bench(1, [](Config& config) {
    config.compaction_interval = config.tick;
    config.history_retention = 10'000 * config.tick;
  });
  bench.elect();
  bench.write(0, "put a 1");
  bench.run(9'900 * bench[0].config.tick);
  const mvcc::Machine& machine = bench[0].engine->machine();
  CHECK(machine.compacted() < machine.revision());
  bench.run(200 * bench[0].config.tick);
  CHECK(machine.compacted() == machine.revision());
}

TEST_CASE("the history from before a start counts, by its age and by its size") {
  Bench bench(1);
  bench.elect();
  for (int i = 0; i < 5; ++i) bench.write(0, "put a 1");
  const bool by_age = GENERATE(true, false);
  const Config& config = bench[0].config;
  bench[0].engine->deliver(HistoryMeasured{Index(),
                                           {{Revision(3), 1, by_age ? Duration(std::chrono::hours(1)) : Duration()},
                                            {Revision(4), by_age ? 1 : config.history_bytes_max}}});
  bench.run(config.compaction_interval + seconds(1));
  CHECK(bench[0].engine->machine().compacted() == Revision(3));
}

TEST_CASE("an old cluster with etcd's flags gets the seven days, not the hour") {
  Bench bench(1, [](Config& config) { config.had_default_retention = false; });
  bench.elect();
  for (int i = 0; i < 5; ++i) bench.write(0, "put a 1");
  bench[0].engine->deliver(
      HistoryMeasured{Index(), {{Revision(3), 1, std::chrono::days(7)}, {Revision(4), 1, std::chrono::days(6)}}});
  bench.run(bench[0].config.compaction_interval + seconds(1));
  CHECK(bench[0].engine->machine().compacted() == Revision(3));
}

TEST_CASE("a new cluster compacts history of less than a week only for its size, for a given retention, or on request") {
  enum class Reason : std::uint8_t { none, age, size, retention, request };
  const Reason reason = GENERATE(Reason::none, Reason::age, Reason::size, Reason::retention, Reason::request);
  const auto adjust = [&](Config& config) {
    if (reason == Reason::retention) config.history_retention = std::chrono::hours(1);
  };
  Bench bench(1, adjust, 0, true);
  bench.elect();
  for (int i = 0; i < 5; ++i) bench.write(0, "put a 1");
  if (reason == Reason::request) bench.write(0, "compact 3");
  const std::uint64_t bytes = reason == Reason::size ? bench[0].config.history_bytes_max : 1;
  const Duration age = std::chrono::hours(reason == Reason::age ? 7 * 24 : 7 * 24 - 1);
  bench[0].engine->deliver(HistoryMeasured{Index(), {{Revision(3), 1, age}, {Revision(4), bytes}}});
  bench.run(bench[0].config.compaction_interval + seconds(1));
  CHECK(bench[0].engine->machine().compacted() == (reason == Reason::none ? Revision() : Revision(3)));
}

TEST_CASE("the seven days count from the upgrade, and a given retention does not") {
  constexpr Duration week = std::chrono::days(7);
  const bool is_given = GENERATE(false, true);
  const auto adjust = [&](Config& config) {
    if (is_given) config.history_retention = std::chrono::days(7);
  };
  Bench bench(1, adjust, 0, true);
  bench.elect();
  for (int i = 0; i < 5; ++i) bench.write(0, "put a 1");
  const Duration interval = bench[0].config.compaction_interval;
  bench[0].engine->deliver(HistoryMeasured{Index(), {{Revision(3), 1, std::chrono::days(1000)}}, week - 3 * interval / 2});
  bench.run(interval + seconds(1));
  CHECK(bench[0].engine->machine().compacted() == (is_given ? Revision(3) : Revision()));
  bench.run(interval);
  CHECK(bench[0].engine->machine().compacted() == Revision(3));
}

TEST_CASE("the value that the last write deleted expires, and a watch that begins in the quiet time keeps a whole retention") {
  constexpr Duration retention = seconds(40);
  Bench bench(1, [](Config& config) {
    config.compaction_interval = seconds(1);
    config.history_retention = seconds(40);
  });
  bench.elect();
  bench.write(0, "put a secret");
  bench.write(0, "del a");
  bench.settle();
  const mvcc::Machine& machine = bench[0].engine->machine();
  const Revision deleted = machine.revision();
  if (GENERATE(false, true)) bench.write(0, "compact " + to_string(deleted));
  bench.run(retention / 4 + seconds(3));
  const Revision passed = machine.revision();
  CHECK(passed > deleted);
  bench.run(retention - seconds(5));
  CHECK(machine.compacted() == deleted);
  bench.run(seconds(10));
  CHECK(machine.compacted() == passed);
  bench.run(2 * retention);
  CHECK(machine.revision() == passed);
  CHECK(machine.key_count() == 0);
}

TEST_CASE("a last write that is overdue at a start is compacted at once, if it has replaced a value") {
  const bool replaces = GENERATE(true, false);
  Bench bench(1);
  bench.elect();
  bench.write(0, "put a secret");
  bench.write(0, replaces ? "put a 1" : "put b 1");
  bench[0].engine->deliver(HistoryMeasured{Index(), {{Revision(2), 1, std::chrono::days(30)}}});
  bench.run(bench[0].config.compaction_interval + seconds(1));
  CHECK(bench[0].engine->machine().compacted() == Revision(replaces ? 3 : 2));
  CHECK(bench[0].engine->machine().revision() == Revision(replaces ? 4 : 2));
}

TEST_CASE("a purge gets its checkpoints, and then the cut of the log, unless the backup lacks the entries") {
  Bench bench(1);
  bench.elect();
  bench.write(0, "put a 1");
  bench.settle();
  Engine& engine = *bench[0].engine;
  const raft::EntryId last{engine.machine().meta().applied_term, engine.machine().applied()};
  bench[0].state.purge = GENERATE_COPY(PurgeNeeds{true}, PurgeNeeds{false, last.index});
  bench.run(milliseconds(20));
  REQUIRE(bench[0].state.checkpoints == 1);
  bench[0].state.purge = {false, last.index};
  engine.deliver(CheckpointDone{last});
  engine.deliver(BackupNews{seconds(1), last.index.prev()});
  bench.run(seconds(10));
  CHECK(bench[0].log.cut_to.index.is_zero());
  engine.deliver(BackupNews{seconds(1), last.index});
  bench.run(seconds(3));
  CHECK(bench[0].log.cut_to == last);
  CHECK(bench[0].state.checkpoints == 1);
}

TEST_CASE("a purge keeps the log for an absent member, on the leader and on a follower, but for an hour at most") {
  Bench bench(2, {}, 1);
  const std::size_t leader = bench.elect();
  bench.write(leader, "put a 1");
  bench.run(seconds(1));
  const mvcc::Machine& machine = bench[leader].engine->machine();
  const raft::EntryId last{machine.meta().applied_term, machine.applied()};
  for (std::size_t node = 0; node < 2; ++node) {
    bench[node].state.purge.log_until = last.index;
    bench[node].engine->deliver(CheckpointDone{last});
  }
  for (const bool is_over : {false, true}) {
    bench.run(is_over ? seconds(70) : seconds(3540));
    for (std::size_t node = 0; node < 2; ++node) CHECK(bench[node].log.cut_to.index == (is_over ? last.index : Index()));
  }
}

TEST_CASE("a cluster that began under machine version 6 keeps its hour after the upgrade") {
  const MachineVersion first = GENERATE(MachineVersion(6), mvcc::machine_version_max);
  Bench bench(2, [&](Config& config) { config.machine_version_min = first; }, 1, true);
  const auto third_knows = [&](MachineVersion version) {
    for (std::size_t node = 0; node < 2; ++node) {
      bench[node].engine->deliver(PeerConnected{MemberId(3), Incarnation(102)});
      bench[node].engine->deliver(PeerSaid{MemberId(3), MemberNews{version, false, "", false, {}, "", true, false}});
    }
    bench.run(seconds(1));
  };
  const std::size_t leader = bench.elect();
  third_knows(first);
  third_knows(mvcc::machine_version_max);
  for (int i = 0; i < 5; ++i) bench.write(leader, "put a 1");
  bench[leader].engine->deliver(HistoryMeasured{Index(), {{Revision(3), 1, seconds(3600)}, {Revision(4), 1, seconds(3400)}}});
  bench.run(bench[leader].config.compaction_interval);
  const mvcc::Machine& machine = bench[leader].engine->machine();
  CHECK(machine.meta().machine_version == mvcc::machine_version_max);
  CHECK(machine.compacted() == (first == MachineVersion(6) ? Revision(3) : Revision()));
}

TEST_CASE("a history that fills over fifty thousand compaction intervals keeps close to its size") {
  const auto adjust = [](Config& config) {
    config.compaction_interval = config.tick;
    config.history_bytes_max = 1'000'000;
  };
  Bench bench(1, adjust, 0, true);
  bench.elect();
  const mvcc::Machine& machine = bench[0].engine->machine();
  for (int key = 0; key < 150; ++key) {
    bench.write(0, "put k" + std::to_string(key) + " " + std::string(10'000, 'v'));
    bench.run(500 * bench[0].config.tick);
    REQUIRE(machine.revision().minus(machine.compacted()) <= 103);
  }
  CHECK(machine.revision().minus(machine.compacted()) >= 95);
}

TEST_CASE("history that looked old to a wrong clock at the start is kept for its full time") {
  Bench bench(1, [](Config& config) { config.history_retention = 2 * config.compaction_interval; });
  bench[0].clock_error = std::chrono::days(30);
  bench.elect();
  for (int i = 0; i < 5; ++i) bench.write(0, "put a 1");
  bench[0].engine->deliver(HistoryMeasured{Index(), {{Revision(3), 1, std::chrono::days(30)}}});
  bench.run(seconds(2));
  bench[0].clock_error = {};
  bench.run(bench[0].config.compaction_interval);
  CHECK(bench[0].engine->machine().compacted().is_zero());
  bench.run(2 * bench[0].config.compaction_interval);
  CHECK(bench[0].engine->machine().compacted() >= Revision(3));
}

TEST_CASE("on a low disk a compaction to a large last revision frees that too") {
  Bench bench(1);
  bench.elect();
  bench.write(0, "put a " + std::string(1U << 20U, 'v'));
  bench.write(0, "del a");
  bench.settle();
  const mvcc::Machine& machine = bench[0].engine->machine();
  const Revision deleted = machine.revision();
  bench[0].engine->deliver(DiskSpace{true, false});
  bench.write(0, "compact " + to_string(deleted));
  bench.run(seconds(20));
  CHECK(machine.compacted() == deleted.next());
  CHECK(machine.key_count() == 0);
}

TEST_CASE("the log that is kept for an unreachable backup fits into the room for it") {
  Bench bench(1);
  bench.elect();
  const bool has_room = GENERATE(true, false);
  bench[0].state.log_room = has_room ? UINT64_MAX : 10U << 20U;
  bench[0].engine->deliver(BackupNews{seconds(100), Index(1)});
  for (int i = 0; i < 30; ++i) {
    bench.write(0, "put a " + std::string(1U << 20U, 'v'));
    bench.run(milliseconds(20));
  }
  const mvcc::Machine& machine = bench[0].engine->machine();
  bench[0].engine->deliver(CheckpointDone{{machine.meta().applied_term, machine.applied()}});
  bench.settle();
  const std::uint64_t kept = machine.applied().minus(bench[0].log.cut_to.index);
  CHECK(kept >= (has_room ? 30 : 10));
  CHECK((has_room || kept <= 12));
}

}  // namespace conclave::engine::test
