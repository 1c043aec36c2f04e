#include <chrono>

#include "conclave/locksmith_core/trial.hpp"
#include "rollout_bench.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::test;
using namespace std::chrono_literals;

/// When a daemon may take its turn, and what ends that turn early.

namespace {

struct Turn : Rollout {
  Result<Attempt> lock(const std::string& id) {
    return group.lock({.machine = id, .boot = "boot-1", .reason = "disk swap", .by = "ann", .by_hand = true}, {0ms, {}});
  }
  bool is_held(const std::string& id) {
    return eventually([&] { return report_of(id).blocked_by == "operator" && report_of(id).detail == "locked by ann: disk swap"; });
  }
  void close_window() {
    const auto hour = (std::chrono::system_clock::now().time_since_epoch() / 1h + 6) % 24;
    REQUIRE(group.set("windows", std::to_string(hour) + ":00 1h", "test"));
  }
  [[nodiscard]] std::string shared(const std::string& name) const { return "'" + (cluster.directory() / name).string() + "'"; }
};

}  // namespace

TEST_CASE_METHOD(Turn, "a slot taken by hand keeps its machine up") {
  start(1);
  FakeMachine& held = machines[0];
  SECTION("before the need") {
    REQUIRE(lock("m0").value().slot);
    held.touch("reboot-required");
  }
  SECTION("during the drain") {
    held.touch("hold-drain");
    held.touch("reboot-required");
    REQUIRE(eventually([&] { return held.exists("drained"); }));
    REQUIRE(lock("m0").value().had_it);
  }
  REQUIRE(is_held("m0"));
  held.remove("hold-drain");
  REQUIRE(group.need_reboot("m0", "all machines", "bob"));
  REQUIRE(is_held("m0"));
  CHECK_FALSE(held.exists("drained"));
  CHECK_FALSE(held.asked_to_reboot());
  CHECK(view().slots.at(0).claim.by == "ann");
  REQUIRE(group.unlock("m0", "ann").value());
  CHECK(reboot_next().id() == "m0");
}

TEST_CASE_METHOD(Turn, "the operator's own request reboots a held machine, and leaves the slot alone if it is withdrawn") {
  start(1);
  FakeMachine& held = machines[0];
  REQUIRE(lock("m0").value().slot);
  held.touch("hold-drain");
  REQUIRE(group.need_reboot("m0", Wish{.overrides_hold = true}));
  REQUIRE(eventually([&] { return held.exists("drained"); }));
  REQUIRE(group.cancel_reboot("m0", "ann").value());
  REQUIRE(eventually([&] { return held.stage() == "idle" && !held.exists("drained"); }));
  CHECK(has_slot("m0"));
  held.remove("hold-drain");
  REQUIRE(group.need_reboot("m0", Wish{.overrides_hold = true}));
  CHECK(reboot_next().id() == "m0");
}

TEST_CASE_METHOD(Turn, "whatever forbids the reboot ends the drain, and no further hook begins") {
  start(1,
        {"--gate-command", "test ! -e " + shared("closed"), "--pre-hook", "touch " + shared("last-hook"), "--failure-pause", "1h"});
  FakeMachine& draining = machines[0];
  draining.touch("hold-drain");
  draining.touch("reboot-required");
  REQUIRE(eventually([&] { return draining.exists("drained"); }));
  SECTION("a gate") { std::ofstream(cluster.directory() / "closed") << "now"; }
  SECTION("the window") { close_window(); }
  REQUIRE(eventually([&] { return !draining.exists("drained") && !has_slot("m0"); }));
  CHECK_FALSE(std::filesystem::exists(cluster.directory() / "last-hook"));
}

TEST_CASE_METHOD(Turn, "one failed run of a gate does not end a drain") {
  const std::string once = shared("fails-once");
  start(1, {"--gate-command", "! rm " + once, "--notify-command", "echo $LOCKSMITH_EVENT >>" + shared("m0/notices")});
  FakeMachine& draining = machines[0];
  draining.touch("hold-drain");
  draining.touch("reboot-required");
  REQUIRE(eventually([&] { return draining.exists("drained"); }));
  std::ofstream(cluster.directory() / "fails-once") << "now";
  REQUIRE(eventually([&] { return !std::filesystem::exists(cluster.directory() / "fails-once"); }));
  draining.remove("hold-drain");
  REQUIRE(eventually([&] { return draining.asked_to_reboot(); }));
  CHECK(draining.read("notices") == "drain\nreboot\n");
}

TEST_CASE_METHOD(Turn, "when the window opens, the machines go in the order of their needs, and --now does not wait for it") {
  close_window();
  start(4, {"--retry-pause", "2s"});
  for (const std::size_t i : {2U, 0U, 3U, 1U}) {
    machines[i].touch("reboot-required");
    REQUIRE(eventually([&] { return report_of(machines[i].id()).blocked_by == "window"; }));
  }
  REQUIRE(group.need_reboot("m3", Wish{.ignores_windows = true}));
  CHECK(reboot_next().id() == "m3");
  REQUIRE(group.set("windows", "none", "test"));
  for (const char* const id : {"m2", "m0", "m1"}) CHECK(reboot_next().id() == id);
}

TEST_CASE_METHOD(Turn, "by default the first machine goes alone, and its late failure reaches no other") {
  use_three_slots_and_the_defaults();
  start(3);
  for (const FakeMachine& one : machines) one.touch("reboot-required");
  FakeMachine& first = reboot_next();
  const auto is_on_trial = [&] {
    const GroupView now = view();
    const auto& trial = machine_of(now, first.id())->trial;
    return trial && trial->ends - trial->began >= 900'000 && now.waiters.size() == 2 && now.slots.empty();
  };
  REQUIRE(eventually(is_on_trial));
  first.touch("unwell");
  REQUIRE(eventually([&] { return report_of(first.id()).regressed; }));
  first.remove("unwell");
  REQUIRE(eventually([&] { return !report_of(first.id()).regressed && is_on_trial(); }));
  for (const FakeMachine& one : machines) CHECK_FALSE(one.exists("drained"));

  REQUIRE(group.set("trial", "1s", "test"));
  CHECK(eventually([&] { return std::ranges::count_if(machines, &FakeMachine::asked_to_reboot) == 2; }));
}
