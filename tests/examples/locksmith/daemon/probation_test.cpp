#include <csignal>
#include <fstream>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::test;
using namespace std::chrono_literals;

/// What stops a rollout after its first machine, and what lets it go on.

namespace {

struct TwoMachines : Bench {
  void take_first_down() {
    first.touch("reboot-required");
    first.start();
    REQUIRE(await(20s, [&] { return first.asked_to_reboot(); }));
    first.go_down();
  }
  void update_first() {
    take_first_down();
    first.come_back();
    REQUIRE(await(20s, [&] { return first.stage() == "idle" && !has_slot("first"); }));
  }
  void start_next() {
    next.touch("reboot-required");
    next.start();
  }
  void await_freeze(const std::string& cause) {
    REQUIRE(await(20s, [&] { return next.stage() == "queueing" && next.read("state.json").find(cause) != std::string::npos; }));
    CHECK(next.read("notices").find("drain") == std::string::npos);
  }
  bool next_reboots() {
    return await(20s, [&] { return next.asked_to_reboot(); });
  }
  [[nodiscard]] std::string path(const std::string& name) const { return "'" + (cluster.directory() / name).string() + "'"; }

  FakeMachine first = machine("first");
  FakeMachine next = machine("next", {"--notify-command", "echo $LOCKSMITH_EVENT >>" + path("next/notices")});
};

}  // namespace

TEST_CASE_METHOD(TwoMachines, "a machine that dies after its release stops the next one while its lease still lives") {
  update_first();
  first.kill();
  start_next();
  await_freeze("host-of-first (stopped reporting)");
  CHECK(await(20s, [&] { return next.read("notices") == "failure\n"; }));
  SECTION("until it is accepted") { CHECK(group.accept("first", "test").value()); }
  SECTION("until it is forgotten") { CHECK(group.forget("first", "test").value()); }
  SECTION("until a resume, but only if its probation is from before a restore") {
    REQUIRE(group.resume("test"));
    const GroupView view = group.status().value();
    REQUIRE(is_frozen(view, 0));
    Presence restored = machine_of(view, "first")->last_unhealthy.value();
    restored.cluster = ClusterId(view.cluster.value() + 1);
    REQUIRE(client.put("/conclave/reboot/web//unhealthy/first", to_json(restored)));
    REQUIRE(group.resume("test"));
  }
  SECTION("until it is back") { first.come_back(); }
  CHECK(next_reboots());
}

TEST_CASE_METHOD(TwoMachines, "a daemon that is stopped on purpose is no regression") {
  update_first();
  first.signal(SIGTERM);
  REQUIRE(first.wait_for_end(20s) == 0);
  start_next();
  CHECK(next_reboots());
}

TEST_CASE_METHOD(TwoMachines, "the next machine goes by a fresh report, and goes on when the failure is accepted") {
  first.set_flags({"--health-interval", "10m", "--check-interval", "10m"});
  update_first();
  CHECK_FALSE(group.accept("first", "test").value());
  first.touch("unwell");
  start_next();
  await_freeze("unwell");
  CHECK(group.accept("first", "test").value());
  CHECK(next_reboots());
}

TEST_CASE_METHOD(TwoMachines, "a machine that is unhealthy from its boot can be rebooted or accepted") {
  take_first_down();
  CHECK_FALSE(group.accept("first", "test"));
  first.touch("unwell");
  first.come_back();
  start_next();
  await_freeze("unwell");
  SECTION("accepted") { CHECK(group.accept("first", "test").value()); }
  SECTION("rebooted") {
    if (GENERATE(false, true)) REQUIRE(group.evict("first", "test"));
    REQUIRE(group.need_reboot("first", "the fix", "test"));
    REQUIRE(await(20s, [&] { return first.asked_to_reboot(); }));
    first.go_down();
    first.remove("unwell");
    first.come_back();
  }
  CHECK(next_reboots());
  CHECK(await(20s, [&] { return group.status()->wishes.empty(); }));
}

TEST_CASE_METHOD(TwoMachines, "a failing machine stays regressed through its eviction and the end of its daemon") {
  first.set_flags({"--failure-pause", "10m", "--health-interval", "2s"});
  take_first_down();
  first.touch("unwell");
  first.come_back();
  start_next();
  REQUIRE(await(20s, [&] {
    return waits("next") && machine_of(group.status().value(), "first")->presence.value_or(Presence{}).blocked_by == "health";
  }));
  REQUIRE(group.evict("first", "test"));
  await_freeze("unwell");
  first.signal(SIGTERM);
  REQUIRE(await(20s, [&] { return !machine_of(group.status().value(), "first")->presence; }));
  CHECK(explain(group.status().value(), 0).find("unwell") != std::string::npos);
}

TEST_CASE_METHOD(TwoMachines, "a regressed machine does not follow a dead one into an update unless it is asked to") {
  start_next();
  REQUIRE(await(20s, [&] { return next.reboot_if_asked(); }));
  update_first();
  next.remove("notices");
  next.touch("unwell");
  REQUIRE(await(20s, [&] { return is_frozen(group.status().value(), 0); }));
  first.kill();
  next.touch("reboot-required");
  await_freeze("stopped reporting");
  REQUIRE(group.need_reboot("next", "the fix", "test"));
  CHECK(next_reboots());
}

TEST_CASE_METHOD(TwoMachines, "a health command that any machine's drain breaks does not stop a good update") {
  first.set_flags({"--health-command", "test ! -e " + path("first/drained") + " -a ! -e " + path("next/drained")});
  update_first();
  start_next();
  CHECK(next_reboots());
}

TEST_CASE_METHOD(TwoMachines, "a step whose drain has timed out may stay drained until the reboot is called off") {
  const std::filesystem::path steps = first.directory() / "steps";
  std::filesystem::create_directory(steps);
  std::ofstream(steps / "10-busy") << "#!/bin/sh\n# locksmithd: monitor\n[ $1 != drain ] || exec sleep 600\n"
                                   << "[ $1 != undrain ] || echo retry=$LOCKSMITH_RETRY >" << path("first/undrained") << "\n";
  std::filesystem::permissions(steps / "10-busy", std::filesystem::perms::owner_all);
  first.set_flags({"--steps-dir", steps.string(), "--hook-timeout", "1s", "--failure-pause", "10m", "--gate-command",
                   "test ! -e " + path("first/closed")});
  first.touch("reboot-required");
  first.start();
  REQUIRE(await(20s, [&] { return first.read("undrained") == "retry=1\n" && !has_slot("first"); }));
  SECTION("by a pause") { REQUIRE(group.pause("test")); }
  SECTION("by a gate") { first.touch("closed"); }
  SECTION("by a holder that is stuck") {
    next.touch("unwell");
    start_next();
    REQUIRE(await(20s, [&] { return next.reboot_if_asked(); }));
  }
  SECTION("while the daemon is down") {
    first.go_down();
    first.start();
  }
  CHECK(await(20s, [&] { return first.read("undrained") == "retry=\n"; }));
}
