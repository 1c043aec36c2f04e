/// The cluster remembers that it has a backup, and says so when it has none.
#include <algorithm>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

void report_backup(Bench& bench, std::size_t member, const BackupStatus& status) {
  bench[member].engine->deliver(BackupNews{Duration(), {}, std::make_shared<const BackupStatus>(status)});
  bench.run(milliseconds(200));
}

bool misses_backup(Bench& bench, std::size_t member) {
  return std::ranges::count(bench[member].engine->status().alarms, "backup-missing") != 0;
}

std::size_t leader_with_timeline(Bench& bench) {
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  return leader;
}

}  // namespace

TEST_CASE("the leader records the location of a backup that works, and raises an alarm when it keeps none") {
  Bench bench(3, {}, 0, true, {.founding = true});
  const std::size_t leader = leader_with_timeline(bench);
  const auto recorded = [&] { return bench[(leader + 1) % 3].engine->timeline().backup_place; };
  report_backup(bench, leader, {.place = "/b"});
  report_backup(bench, leader, {.place = "/b", .first_millis = 1, .failing = true});
  CHECK(recorded().empty());
  report_backup(bench, leader, {.place = "/b/timeline-" + to_string(bench[leader].engine->timeline().id), .first_millis = 1});
  CHECK(recorded() == "/b");

  bench[leader].engine->deliver(BackupNews{});
  bench.run(seconds(1));
  CHECK_FALSE(misses_backup(bench, leader));
  bench.run(seconds(3));
  CHECK(bench[leader].engine->status().alarms == std::vector<std::string>{"backup-missing"});
  CHECK(bench[leader].engine->status().backup.value().place == "/b");
  CHECK_FALSE(misses_backup(bench, (leader + 1) % 3));

  SECTION("the backup is back") {
    report_backup(bench, leader, {.place = "/b"});
    CHECK(recorded() == "/b");
  }
  SECTION("it is turned off") {
    raft::ClusterSettings settings;
    settings.backup_to = "off";
    bench.ask(leader, ClusterApplyRequest{settings});
    bench.run(seconds(4));
    CHECK(recorded().empty());
  }
  CHECK_FALSE(misses_backup(bench, leader));
}

TEST_CASE("members with different backup locations change the record once for each leader") {
  Bench bench(3, {}, 0, true, {.founding = true});
  const std::size_t first = leader_with_timeline(bench);
  const std::size_t second = (first + 1) % 3;
  report_backup(bench, first, {.place = "/first", .first_millis = 1});
  bench.ask(first, MoveLeaderRequest{bench[second].config.self});
  bench.run(seconds(1));
  REQUIRE(bench.leader() == second);
  report_backup(bench, second, {.place = "/second", .first_millis = 1});
  const Index recorded_at = bench[second].engine->core().membership_index();
  bench.run(seconds(5));
  CHECK(bench[second].engine->core().membership_index() == recorded_at);
  CHECK(bench[first].engine->timeline().backup_place == "/second");
}

}  // namespace conclave::engine::test
