#include "life_bench.hpp"

namespace conclave::locksmith::test {
namespace {

struct Deploying : Bench {
  Deploying() {
    need.action = Action{.run = 7, .name = "deploy"};
    to_drain();
  }
  void to_action() {
    REQUIRE(happens(happened::HooksDone{}) == "look");
    REQUIRE(happens(happened::Looked{need, Revision(7)}) == "save acting, deploy");
    REQUIRE(happens(happened::NeedKnown{}).empty());
  }
  std::string passes_checks() {
    happens(happened::Health{});
    now.time += 30s;
    REQUIRE(happens(happened::Health{}) == "save restoring, restore");
    return undrains();
  }

  Need reboot{true, "kernel", 0, {}};
};

}  // namespace

TEST_CASE_METHOD(Deploying, "an action takes the place of the reboot, and has the same checks after it") {
  to_action();
  CHECK(happens(happened::Acted{}) == "save checking, health");
  SECTION("at once") {}
  SECTION("after a restart of the daemon") {
    disk = decode_journal(encode(disk.value())).value();
    CHECK(restarts("boot-1") == "save checking, health");
    happens(slot_seen("boot-1"));
  }
  CHECK(passes_checks() == "save releasing, released");
  CHECK(happens(happened::Released{}) == "save idle");
}

TEST_CASE_METHOD(Deploying, "an action that a crash has interrupted is not called again") {
  to_action();
  CHECK(restarts(GENERATE("boot-1", "boot-2")) == "settle");
  CHECK(happens(happened::Acted{}) == "save checking, health");
}

TEST_CASE_METHOD(Deploying, "nothing interrupts an action") {
  to_action();
  now.group = GroupState::paused;
  now.window_open = false;
  CHECK(happens(happened::SlotGone{}).empty());
  CHECK(life.stage() == Stage::acting);
}

TEST_CASE_METHOD(Deploying, "the drain for a run that has ended serves no other need") {
  CHECK(happens(happened::NeedKnown{reboot}) == "stop");
}

TEST_CASE_METHOD(Deploying, "a reboot that the action needs follows in the same slot, after a whole drain") {
  to_action();
  REQUIRE(happens(happened::Acted{true}) == "save checking, look");
  SECTION("if it may") {
    CHECK(happens(happened::Looked{reboot, Revision(7)}) == "save draining, drain");
    CHECK(happens(happened::HooksDone{}) == "warn");
    happens(happened::UsersWarned{});
    CHECK(happens(happened::Looked{reboot, Revision(7)}) == "save rebooting, reboot");
  }
  SECTION("or in a turn of its own, if that drain is undone") {
    happens(happened::Looked{reboot, Revision(7)});
    happens(happened::HooksDone{false, "web needs it", Obstacle{Cause::service, "web needs it"}});
    REQUIRE(happens(happened::HooksDone{}) == "save checking, health");
    passes_checks();
    happens(happened::Released{});
    CHECK(happens(happened::NeedKnown{reboot}) == "queue");
  }
  SECTION("and otherwise the machine returns to service") {
    SECTION("a closed window") { now.window_open = false; }
    SECTION("a freeze") {
      CHECK_FALSE(life.passes_freeze());
      now.group = GroupState::frozen;
    }
    CHECK(happens(happened::Looked{reboot, Revision(7)}).empty());
    CHECK(wakes() == "health");
    CHECK(passes_checks() == "save releasing, released");
  }
}

TEST_CASE_METHOD(Deploying,
                 "a machine that is unhealthy after an action reverts in its slot, but does not reboot for an older request") {
  to_action();
  happens(happened::Acted{});
  happens(happened::NeedKnown{reboot});
  happens(happened::Health{false, "down"});
  now.time += 10min;
  CHECK(happens(happened::Health{false, "down"}).empty());
  need.action->reverts = true;
  happens(happened::NeedKnown{need});
  CHECK(happens(happened::Health{false, "down"}) == "look");
  CHECK(happens(happened::Looked{need, Revision(7)}) == "save draining, drain");
  happens(happened::HooksDone{});
  CHECK(happens(happened::Looked{need, Revision(7)}) == "save acting, revert of deploy");
}

}  // namespace conclave::locksmith::test
