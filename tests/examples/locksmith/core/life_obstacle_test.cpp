#include "conclave/test/catch.hpp"
#include "life_bench.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::locksmith::test;
using namespace std::chrono_literals;

/// What holds a reboot up, and how the machine reports it.

namespace {

using Notices = std::vector<std::string>;

std::string checks_again(Bench& bench) { return bench.happens(happened::Looked{bench.need, Revision(7)}); }
Cause blocked_by(const Bench& bench) { return bench.life.status(bench.now).cause; }

void drain_until_confirming(Bench& bench) {
  bench.to_drain();
  bench.happens(happened::HooksDone{});
  REQUIRE(bench.happens(happened::UsersWarned{}) == "look");
}

}  // namespace

TEST_CASE("a machine that may not go down does not queue, and leaves the queue") {
  Bench bench;
  bench.happens(happened::Began{"boot-1", {}});
  bench.now.machine.inhibitor = "apt blocks shutdowns";
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(bench.life.status(bench.now) == Obstacle{Cause::inhibitor, "apt blocks shutdowns"});
  bench.now.machine = {};
  CHECK(bench.happens(happened::NeedKnown{bench.need}) == "queue");
  bench.now.machine.gate = "alerts fire";
  CHECK(bench.happens(happened::NeedKnown{bench.need}) == "leave");
  CHECK(blocked_by(bench) == Cause::gate);
}

TEST_CASE("a machine keeps its place in the queue through a freeze, and names it") {
  Bench bench;
  bench.to_queue();
  CHECK(blocked_by(bench) == Cause::queue);
  bench.now.group = GroupState::frozen;
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(blocked_by(bench) == Cause::frozen);
}

TEST_CASE("an obstacle that comes with the slot prevents the drain") {
  Bench bench;
  bench.to_queue();
  bench.happens(slot_seen("boot-1"));
  bench.now.machine.gate = "alerts fire";
  CHECK(checks_again(bench) == "save returning, returned");
  CHECK(bench.happens(happened::Released{}) == "save idle");
  CHECK(bench.notices.empty());
}

TEST_CASE("a freeze during the drain calls the reboot off") {
  Bench bench;
  drain_until_confirming(bench);
  bench.now.group = GroupState::frozen;
  CHECK(checks_again(bench) == "save undoing, restore");
  CHECK(bench.notices == Notices{"drain", "cancel"});
}

TEST_CASE("a gate that closes during the drain gets a moment to open, and then the next attempt waits") {
  Bench bench;
  drain_until_confirming(bench);
  bench.now.machine.gate = "alerts fire";
  for (int check = 0; check < 2; ++check) {
    CHECK(checks_again(bench).empty());
    CHECK(bench.wakes() == "look");
  }
  SECTION("it opens") {
    bench.now.machine = {};
    CHECK(checks_again(bench) == "save rebooting, reboot");
  }
  SECTION("the drain keeps it closed") {
    CHECK(checks_again(bench) == "save undoing, restore");
    bench.now.machine = {};
    bench.happens(happened::HooksDone{});
    CHECK(bench.happens(happened::Released{}) == "save idle");
    CHECK(bench.life.wake_at() == bench.now.time + 10min);
  }
}

TEST_CASE("a machine whose drain keeps failing needs an operator, also while it tries again") {
  Bench bench;
  bench.to_drain();
  for (int attempt = 1; attempt <= 4; ++attempt) {
    bench.happens(happened::HooksDone{false, "no"});
    bench.happens(happened::HooksDone{});
    bench.happens(happened::Released{});
    CHECK(blocked_by(bench) == Cause::drain);
    CHECK(bench.wakes() == "queue");
    bench.happens(slot_seen("boot-1"));
    CHECK(checks_again(bench) == "save draining, drain");
    CHECK(bench.life.needs_person() == (attempt >= 3));
  }
  CHECK(bench.life.status(bench.now).detail == "4 attempts have failed; pre-reboot hooks failed: no");
  CHECK(std::ranges::count(bench.notices, "failure") == 4);

  bench.happens(happened::HooksDone{false, "no"});
  bench.happens(happened::HooksDone{});
  bench.happens(happened::Released{});
  CHECK(bench.life.status(bench.now).detail == "5 attempts have failed; pre-reboot hooks failed: no");
  bench.now.machine.service = Obstacle{Cause::service, "web needs it"};
  CHECK(bench.wakes().empty());
  CHECK(bench.life.status(bench.now).detail.ends_with("hooks failed: no; the next one waits: web needs it"));
}

TEST_CASE("a machine that can never reboot needs an operator, and reports that once") {
  Bench bench;
  bench.happens(happened::Began{"boot-1", {}});
  SECTION("its need command is missing") { bench.need = {false, "", 0, {}, 0, false, "exited with code 127"}; }
  SECTION("its windows never meet") { bench.now.window_open = bench.now.windows_meet = false; }
  SECTION("it has no D-Bus") { bench.now.machine.cannot_reboot = "no bus"; }
  for (int check = 0; check < 3; ++check) CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(bench.life.needs_person());
  CHECK(bench.notices == Notices{"failure"});
}

TEST_CASE("health is checked again after the post-reboot hooks, and must then hold in full if it fails") {
  Bench bench;
  bench.to_reboot();
  bench.restarts("boot-2");
  bench.happens(happened::Health{});
  bench.now.time += 30s;
  bench.happens(happened::Health{});
  CHECK(bench.happens(happened::HooksDone{}) == "verify");
  const Instant failed_at = bench.now.time;
  while (bench.now.time - failed_at < 11min) {
    CHECK(bench.happens(happened::Health{false, "member n1 has not caught up"}).empty());
    CHECK(bench.life.needs_person() == (bench.now.time - failed_at >= 10min));
    REQUIRE(bench.wakes() == "verify");
  }
  CHECK(blocked_by(bench) == Cause::health);
  CHECK_FALSE(bench.life.is_healthy());
  const Instant mended_at = bench.now.time;
  while (bench.happens(happened::Health{}).empty()) REQUIRE(bench.wakes() == "verify");
  CHECK(bench.now.time - mended_at == 30s);
  CHECK(bench.happens(happened::ReleaseFailed{"timeout"}).empty());
  CHECK(bench.wakes() == "released");
  CHECK(bench.history == "health checks passed");
  bench.happens(happened::Released{});
  CHECK(bench.notices == Notices{"drain", "reboot", "failure", "return"});
}

TEST_CASE("a pause does not free the slot of a machine whose reboot may still come") {
  Bench bench;
  bench.to_reboot();
  bench.now.group = GroupState::paused;
  CHECK(bench.wakes() == "look");
  CHECK(checks_again(bench).empty());
  CHECK(bench.life.stage() == Stage::rebooting);
  CHECK(bench.life.needs_person());
  CHECK(bench.happens(happened::Woken{}) == "look");
  SECTION("until it is evicted") { CHECK(bench.happens(happened::Looked{bench.need, {}}) == "save undoing, restore"); }
  SECTION("or the pause ends") {
    bench.now.group = GroupState::open;
    CHECK(checks_again(bench) == "save rebooting, reboot");
  }
}

TEST_CASE("a reboot that keeps the boot id is requested three times, even if it restarts the daemon each time") {
  Bench bench;
  bench.to_reboot();
  for (const char* const expected : {"save rebooting, reboot", "save rebooting, reboot", "", ""}) {
    bench.disk = decode_journal(encode(*bench.disk)).value();
    bench.restarts("boot-1");
    CHECK(bench.wakes() == "look");
    CHECK(checks_again(bench) == expected);
  }
  CHECK(bench.life.needs_person());
  bench.need.wish = Revision(9);
  CHECK(bench.happens(happened::Woken{}) == "look");
  CHECK(checks_again(bench) == "save rebooting, reboot");
}

TEST_CASE("a soft reboot that removed the need gives the slot back") {
  Bench bench;
  bench.to_reboot();
  bench.restarts("boot-1");
  CHECK(bench.wakes() == "look");
  CHECK(bench.happens(happened::Looked{{}, Revision(7)}) == "save undoing, restore");
}

TEST_CASE("a need that arises again just after the boot gets one more reboot, and no third") {
  Bench bench;
  bench.to_reboot();
  bench.to_release("boot-2");
  bench.need.renewed = true;
  REQUIRE(bench.happens(happened::NeedKnown{bench.need}) == "queue");
  bench.happens(slot_seen("boot-2"));
  checks_again(bench);
  bench.happens(happened::HooksDone{});
  bench.happens(happened::UsersWarned{});
  REQUIRE(checks_again(bench) == "save rebooting, reboot");
  bench.to_release("boot-3");
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(bench.life.needs_person());
}

TEST_CASE("a voter's machine takes a slot even with the strategy reboot") {
  Bench bench(Strategy::reboot);
  bench.now.cluster = {{{"n1"}, {"n2"}, {"n3"}}, {"n1"}};
  bench.happens(happened::Began{"boot-1", {}});
  CHECK(bench.happens(happened::NeedKnown{bench.need}) == "queue");
}
