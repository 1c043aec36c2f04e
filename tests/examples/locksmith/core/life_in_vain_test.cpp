#include "conclave/test/catch.hpp"
#include "life_bench.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::locksmith::test;

/// Reboots that do not remove the need for them.

TEST_CASE("a machine that needs what it rebooted for waits for a person, also after restarts and boots") {
  Bench bench;
  bench.to_reboot();
  bench.to_release("boot-2");
  for (const char* const boot : {"boot-2", "boot-2", "boot-3"}) {
    CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
    CHECK(bench.life.stage() == Stage::waiting);
    CHECK(bench.life.needs_person());
    CHECK(bench.life.detail().starts_with("kernel, even after a reboot"));
    CHECK_FALSE(bench.life.wake_at());
    CHECK(bench.happens(happened::Woken{}).empty());
    bench.restarts(boot);
  }
  SECTION("somebody wishes a reboot: one more") {
    Need wished = bench.need;
    wished.wish = Revision(9);
    CHECK(bench.happens(happened::NeedKnown{wished}) == "queue");
    CHECK_FALSE(bench.life.needs_person());
    bench.happens(happened::SlotSeen{Revision(8), "boot-3", true, {}});
    bench.happens(happened::Looked{wished, Revision(8)});
    bench.happens(happened::HooksDone{});
    bench.happens(happened::UsersWarned{});
    CHECK(bench.happens(happened::Looked{wished, Revision(8)}) == "save rebooting, reboot");
    bench.to_release("boot-4");
    CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
    CHECK(bench.life.needs_person());
  }
  SECTION("it needs something else") { CHECK(bench.happens(happened::NeedKnown{{true, "firmware", 0, {}}}) == "save idle, queue"); }
  SECTION("the need went away, and came again") {
    CHECK(bench.happens(happened::NeedKnown{}) == "save idle");
    CHECK(*bench.disk == Journal{});
    CHECK(bench.happens(happened::NeedKnown{bench.need}) == "queue");
  }
}

TEST_CASE("a machine without a disk learns from its slot what it rebooted for") {
  Bench bench;
  bench.happens(happened::Began{"boot-2", {}});
  CHECK(bench.happens(happened::SlotSeen{Revision(7), "boot-1", true, "kernel"}) == "save checking, health");
  bench.happens(happened::Health{});
  bench.now.time += 30s;
  bench.happens(happened::Health{});
  bench.undrains();
  bench.happens(happened::Released{});
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(bench.life.needs_person());
}

TEST_CASE("a machine that asks nobody stops after a useless reboot, too") {
  Bench bench(Strategy::reboot);
  bench.happens(happened::Began{"boot-2", Journal{Stage::releasing, "boot-1", {}, {}, "kernel"}});
  bench.happens(happened::Health{});
  bench.now.time += 30s;
  bench.happens(happened::Health{});
  bench.undrains();
  bench.happens(happened::Released{});
  CHECK(bench.happens(happened::NeedKnown{bench.need}).empty());
  CHECK(bench.life.needs_person());
}

TEST_CASE("a slot of a group that the machine left is given back, and another one queued for") {
  Bench bench;
  bench.to_drain();
  CHECK(bench.restarts("boot-1") == "look");
  CHECK(bench.happens(happened::Looked{bench.need, Revision(7), false, true}) == "save undoing, restore");
  CHECK(bench.happens(happened::HooksDone{}) == "save returning, returned");
  CHECK(bench.happens(happened::Released{}) == "save idle, queue");
}
