#include "conclave/test/catch.hpp"
#include "life_bench.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::locksmith::test;

/// Windows that close before a machine is ready to reboot.
namespace {

constexpr WallMillis minute = 60'000;

/// A machine that drains for longer than its window is open.
struct Late : Bench {
  explicit Late(WallMillis left) {
    now.wall = minute;
    now.window_changes = now.wall + left;
    to_queue();
    drain_in_vain();
  }
  /// From the queue until it is idle again.
  void drain_in_vain() {
    happens(happened::SlotSeen{slot = slot.next(), "boot-1", true, {}});
    REQUIRE(happens(happened::Looked{need, slot}) == "save draining, drain");
    REQUIRE(closes() == "stop");
    REQUIRE(happens(happened::HooksDone{false, "was cancelled"}) == "save undoing, restore");
    REQUIRE(happens(happened::HooksDone{}) == "save returning, returned");
    REQUIRE(happens(happened::Released{}) == "save idle");
  }
  std::string closes() {
    now.wall = now.window_changes;
    now.window_open = false;
    now.window_changes += 60 * minute;
    return happens(happened::Woken{});
  }
  std::string opens(WallMillis length) {
    now.wall = now.window_changes;
    now.window_open = true;
    now.window_changes += length;
    return happens(happened::Woken{});
  }
  Revision slot{7};
};

}  // namespace

TEST_CASE("a machine that its window is too short for tries again ever more rarely, and tells people") {
  Late bench(10 * minute);
  for (const int left_out : {1, 2, 4, 4}) {
    for (int night = 0; night < left_out; ++night) {
      CHECK(bench.opens(10 * minute).empty());
      CHECK(bench.life.needs_person());
      CHECK(bench.life.detail().starts_with("the 10m left in the last window were too short"));
      CHECK(bench.closes().empty());
      CHECK(bench.life.needs_person());
    }
    CHECK(bench.opens(10 * minute) == "queue");
    bench.drain_in_vain();
  }
}

TEST_CASE("a machine that its window was too short for tries again in a longer one, or when somebody wishes it") {
  Late bench(10 * minute);
  SECTION("a longer window") { CHECK(bench.opens(20 * minute) == "queue"); }
  SECTION("a wish") {
    bench.need.wish = Revision(9);
    bench.happens(happened::NeedKnown{bench.need});
    CHECK(bench.opens(10 * minute) == "queue");
  }
  CHECK_FALSE(bench.life.needs_person());
}

TEST_CASE("a slot that comes so late in the window that the machine did not get ready before goes back unused") {
  Late bench(10 * minute);
  REQUIRE(bench.opens(180 * minute) == "queue");
  bench.now.wall = bench.now.window_changes - 9 * minute;
  REQUIRE(bench.happens(happened::SlotSeen{Revision(9), "boot-1", true, {}}) == "leave, look");
  CHECK(bench.happens(happened::Looked{bench.need, Revision(9)}) == "save returning, returned");
  CHECK(bench.happens(happened::Released{}) == "save idle");
  CHECK_FALSE(bench.life.needs_person());
  bench.closes();
  CHECK_FALSE(bench.life.needs_person());
  CHECK(bench.opens(180 * minute) == "queue");
}

TEST_CASE("a window that somebody closed says nothing about the machine") {
  Bench bench;
  bench.now.wall = minute;
  bench.now.window_changes = 180 * minute;
  bench.to_drain();
  bench.now.window_open = false;
  REQUIRE(bench.happens(happened::HooksDone{}) == "save undoing, restore");
  bench.happens(happened::HooksDone{});
  bench.happens(happened::Released{});
  bench.now.window_open = true;
  CHECK(bench.happens(happened::Woken{}) == "queue");
}
