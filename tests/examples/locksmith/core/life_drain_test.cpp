#include "life_bench.hpp"

namespace conclave::locksmith::test {

TEST_CASE("a drain that cannot lead to a reboot is undone at once, and is no failed attempt") {
  Bench bench;
  bench.to_drain();
  const bool steps_run = GENERATE(true, false);
  if (!steps_run) {
    REQUIRE(bench.happens(happened::HooksDone{}) == "warn");
    REQUIRE(bench.happens(happened::UsersWarned{true}).empty());
  }
  Event event = happened::Woken{};
  SECTION("a pause") { bench.now.group = GroupState::paused; }
  SECTION("a freeze") { bench.now.group = GroupState::frozen; }
  SECTION("a restore") { bench.now.restore = "restored"; }
  SECTION("the other instances are lost") { bench.now.machine.service = Obstacle{Cause::service, "web"}; }
  SECTION("an operator's maintenance") { bench.now.machine.service = Obstacle{Cause::by_operator, "in maintenance"}; }
  SECTION("an operator's slot") { bench.now.hold = "locked"; }
  SECTION("the window closes") { bench.now.window_open = false; }
  SECTION("the policy cannot be read") { bench.now.policy_error = "not JSON"; }
  SECTION("an eviction") { event = happened::SlotGone{}; }
  SECTION("the need has gone") { event = happened::NeedKnown{}; }
  CHECK(bench.happens(event) == (steps_run ? "stop" : "save undoing, restore"));
  bench.now = {};  // the steps are already being killed, so the end of the cause changes nothing
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  if (steps_run) CHECK(bench.happens(happened::HooksDone{false, "was cancelled"}) == "save undoing, restore");
  bench.happens(happened::HooksDone{});
  bench.happens(happened::Released{});
  if (bench.life.stage() == Stage::waiting) {
    CHECK(bench.life.wake_at() == bench.now.time + 5s);
    bench.wakes();
  }
  CHECK(bench.life.stage() == Stage::queueing);
}

TEST_CASE("an obstacle that the drain may have caused ends it too, and the next attempt waits") {
  Bench bench;
  bench.to_drain();
  SECTION("a gate") { bench.now.machine.gate = "pg_dump runs"; }
  SECTION("an inhibitor") { bench.now.machine.inhibitor = "backup"; }
  CHECK(bench.happens(happened::Woken{}) == "stop");
  bench.now = {};
  CHECK(bench.happens(happened::HooksDone{false, "was cancelled"}) == "save undoing, restore");
  bench.happens(happened::HooksDone{});
  bench.happens(happened::Released{});
  CHECK(bench.life.wake_at() == bench.now.time + 10min);
}

TEST_CASE("a draining machine wakes when its window closes") {
  Bench bench;
  bench.now.window_changes = 90'000;
  bench.to_drain();
  CHECK(bench.life.wake_at() == bench.now.time + 90s);
  bench.now.window_open = false;
  CHECK(bench.wakes() == "stop");
}

TEST_CASE("a drain goes on through one failed run of the need command") {
  Bench bench;
  bench.to_drain();
  Need unknown;
  unknown.problem = "the need command timed out";
  CHECK(bench.happens(happened::NeedKnown{unknown}).empty());
}

TEST_CASE("a pause does not undo the drain of a machine that has requested its reboot") {
  Bench bench;
  bench.to_reboot();
  bench.now.group = GroupState::paused;
  CHECK(bench.happens(happened::Woken{}).empty());
}

TEST_CASE("a machine that a service cannot spare returns its slot, names the service and tries again soon") {
  Bench bench;
  bench.to_drain();
  CHECK(bench.happens(happened::HooksDone{false, "web needs it", Obstacle{Cause::service, "web needs it"}}) ==
        "save undoing, restore");
  CHECK(bench.happens(happened::HooksDone{}) == "save returning, returned");
  CHECK(bench.happens(happened::Released{}) == "save idle");
  CHECK(bench.life.status(bench.now) == Obstacle{Cause::service, "web needs it"});
  CHECK(bench.life.wake_at() == bench.now.time + 5s);
  CHECK(bench.wakes() == "queue");
}

TEST_CASE("a machine that cannot confirm its slot does not stay drained") {
  Bench bench;
  bench.to_drain();
  bench.happens(happened::HooksDone{});
  bench.happens(happened::UsersWarned{});
  for (int check = 0; check < 2; ++check) {
    CHECK(bench.happens(happened::LookFailed{"permission denied"}).empty());
    CHECK(bench.wakes() == "look");
  }
  CHECK(bench.happens(happened::LookFailed{"permission denied"}) == "save undoing, restore");
}

}  // namespace conclave::locksmith::test
