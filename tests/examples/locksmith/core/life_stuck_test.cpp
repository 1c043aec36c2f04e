#include "life_bench.hpp"

namespace conclave::locksmith::test {
namespace {

/// A machine that keeps failing in one stage, and was asked for another reboot.
struct Stuck : Bench {
  explicit Stuck(Stage stage) {
    if (stage == Stage::undoing) {
      to_drain();
      happens(happened::HooksDone{false, "broken"});
    } else {
      to_reboot();
      restarts("boot-2");
      happens(slot_seen("boot-1"));
    }
    if (stage == Stage::restoring || stage == Stage::verifying) {
      happens(happened::Health{});
      now.time += 30s;
      happens(happened::Health{});
    }
    if (stage == Stage::verifying) happens(happened::HooksDone{});
    REQUIRE(life.stage() == stage);
    need.wish = Revision(20);
    happens(happened::NeedKnown{need});
    REQUIRE(fails().empty());  // it may still be starting
    now.time += 30s;
  }
  std::string fails() {
    if (life.stage() == Stage::checking || life.stage() == Stage::verifying) return happens(happened::Health{false, "broken"});
    return happens(happened::HooksDone{false, "broken"});
  }
  std::string recovers() {
    happens(happened::Health{});
    now.time += 30s;
    happens(happened::Health{});
    REQUIRE(undrains() == "save releasing, released");
    return happens(happened::Released{});
  }
};

}  // namespace

TEST_CASE("a request reboots a machine in every stuck stage") {
  Stuck bench(GENERATE(Stage::checking, Stage::restoring, Stage::verifying, Stage::undoing));
  SECTION("with the slot that it has, once the gates are open") {
    CHECK(bench.fails().ends_with("look"));
    bench.now.machine.gate = "a backup runs";
    CHECK(bench.happens(happened::Looked{bench.need, Revision(7)}).empty());
    bench.wakes();
    CHECK(bench.fails() == "look");
    CHECK(bench.life.detail().ends_with("the requested reboot waits: a backup runs"));
    bench.now.machine = {};
    CHECK(bench.happens(happened::Looked{bench.need, Revision(7)}) == "save draining, drain");
  }
  SECTION("through the queue, if it was evicted") {
    bench.happens(happened::SlotGone{});
    const Stage stage = bench.life.stage();
    CHECK(bench.fails().ends_with("look"));
    CHECK(bench.happens(happened::Looked{bench.need, {}}) == "queue");
    CHECK(bench.fails().empty());
    CHECK(bench.life.stage() == stage);
    bench.happens(slot_seen(bench.life.journal().boot));
    CHECK(bench.fails() == "look");
    CHECK(bench.happens(happened::Looked{bench.need, Revision(7)}) == "save draining, drain");
  }
}

TEST_CASE("a second reboot that is called off keeps the slot and the request") {
  Stuck bench(Stage::checking);
  bench.fails();
  bench.happens(happened::Looked{bench.need, Revision(7)});
  bench.now.group = GroupState::paused;
  CHECK(bench.happens(happened::Woken{}) == "stop");
  bench.fails();
  CHECK(bench.happens(happened::HooksDone{}) == "save checking, health");
  CHECK(bench.recovers() == "save idle");
}

TEST_CASE("a reboot by hand fulfils the request to a stuck machine") {
  Stuck bench(Stage::checking);
  bench.now.window_open = false;
  CHECK(bench.fails() == "save checking");
  bench.restarts("boot-3");
  CHECK(bench.recovers() == "fulfil, save idle");
}

TEST_CASE("a failure under traffic needs an operator once it has lasted") {
  Stuck bench(Stage::verifying);
  bench.happens(happened::NeedKnown{});
  bench.happens(happened::Health{});
  bench.happens(happened::Health{false, "one probe has failed", Cause::health, false});
  CHECK(!bench.life.is_stuck());
  bench.notices.clear();
  for (int run = 0; run < 6; ++run, bench.now.time += 5s) {
    bench.happens(happened::Health{false, "web fails"});
    CHECK(bench.life.suspect() == (run == 0 ? "" : "web fails"));
    REQUIRE(bench.notices.empty());
  }
  bench.fails();
  CHECK(bench.life.is_stuck());
}

TEST_CASE("a drained machine waits out a failure on another one, and undoes its drain only for a freeze") {
  Bench bench;
  bench.to_drain();
  bench.happens(happened::HooksDone{});
  bench.happens(happened::UsersWarned{});
  for (int look = 0; look < 20; ++look) {
    REQUIRE(bench.happens(happened::Looked{.need = bench.need, .token = Revision(7), .suspect = "web-2 fails"}).empty());
    REQUIRE(bench.wakes() == "look");
  }
  const bool has_lasted = GENERATE(false, true);
  if (has_lasted) bench.now.group = GroupState::frozen;
  CHECK(bench.happens(happened::Looked{bench.need, Revision(7)}) ==
        (has_lasted ? "save undoing, restore" : "save rebooting, reboot"));
}

TEST_CASE("an idle machine is unhealthy once its failure has lasted") {
  Bench bench;
  bench.happens(happened::Began{"boot-1", {}});
  bench.happens(happened::Health{});
  for (int run = 0; run <= 6; ++run, bench.now.time += 5s) {
    bench.happens(happened::Health{false, "no network"});
    CHECK(bench.life.is_healthy() == (run < 6));
    CHECK(bench.life.doubts_health() == (run < 6));
  }
}

TEST_CASE("between two attempts, a reboot can follow only if it waits for nothing but its turn") {
  Bench bench;
  bench.to_queue();
  bench.now.group = GroupState::full;
  bench.now.machine = {.service = Obstacle{.cause = Cause::service, .detail = "web needs it", .awaits_reboot = true}};
  CHECK(bench.life.can_reboot_soon(bench.now));
  SECTION("a closed window") { bench.now.window_open = false; }
  SECTION("a gate") { bench.now.machine.gate = "an alert fires"; }
  SECTION("an inhibitor") { bench.now.machine.inhibitor = "a backup runs"; }
  SECTION("a service that is sick elsewhere") { bench.now.machine.service->awaits_reboot = false; }
  SECTION("a pause") { bench.now.group = GroupState::paused; }
  CHECK_FALSE(bench.life.can_reboot_soon(bench.now));
}

TEST_CASE("a request ends the pause after a failed attempt") {
  Bench bench;
  bench.to_drain();
  bench.happens(happened::HooksDone{false, "broken"});
  bench.happens(happened::HooksDone{});
  bench.happens(happened::Released{});
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  bench.need.wish = Revision(20);
  CHECK(bench.happens(happened::NeedKnown{bench.need}) == "queue");
}

}  // namespace conclave::locksmith::test
