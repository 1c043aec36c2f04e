#include "rollout_bench.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::test;

namespace {

struct Deploy : Rollout {
  void run(const std::string& argument, const std::string& name = "deploy", const std::string& service = "") {
    Run run{.action = {.name = name, .argument = argument, .service = service}, .by = "ann"};
    for (const FakeMachine& one : machines) run.machines.push_back(one.id());
    REQUIRE(group.start_run(run));
  }
  RunStatus status() { return run_status(group.latest_run().value(), view()); }
  /// Waits until the run has ended, and all machines are at rest.
  RunStatus outcome() {
    REQUIRE(eventually([&] {
      const RunStatus now = status();
      const GroupView all = view();
      return now.state != RunState::running && !now.is_busy && all.slots.empty() && all.waiters.empty();
    }));
    return status();
  }
  void on_all(const std::string& verb, const std::string& text) {
    for (const FakeMachine& one : machines) script(one.directory() / verb, text);
  }
  std::string calls() {
    std::string all;
    for (const FakeMachine& one : machines) all += one.read("calls");
    return all;
  }
};

}  // namespace

TEST_CASE_METHOD(Deploy, "each machine applies a run once, while it is drained, and gets the argument as text") {
  REQUIRE(group.set("trial", "1s", "test"));
  start(2);
  on_all("apply", "test -e drained");
  run("$(touch x); 1.4");
  CHECK(outcome().state == RunState::succeeded);
  for (FakeMachine& one : machines) {
    CHECK_FALSE(one.exists("drained"));
    CHECK_FALSE(one.asked_to_reboot());
    one.kill();
    one.start();
  }
  run("1.5");
  CHECK(outcome().state == RunState::succeeded);
  for (const FakeMachine& one : machines) CHECK(one.read("calls") == "apply $(touch x); 1.4\napply 1.5\n");

  // A later run's regression does not reopen a trial that was passed.
  on_all("apply", "touch unwell");
  on_all("revert", "rm unwell");
  REQUIRE(group.set("trial", "1h", "test"));
  run("1.6");
  CHECK(outcome().state == RunState::failed);
  for (const MachineView& one : view().machines) CHECK((!one.trial || one.trial->has_passed));
}

TEST_CASE_METHOD(Deploy, "a bad run is reverted on its first machine, and reaches no other") {
  use_three_slots_and_the_defaults();
  start(3);
  on_all("revert", "rm -f unwell");
  std::string cause;
  SECTION("apply fails") {
    on_all("apply", "echo no such version; exit 3");
    run("1.4");
    cause = "apply exited with code 3: no such version";
  }
  SECTION("the machine does not become healthy") {
    on_all("apply", "touch unwell");
    run("1.4");
    cause = "regressed";
  }
  SECTION("it fails during the trial") {
    run("1.4");
    REQUIRE(eventually([&] { return !calls().empty() && view().slots.empty(); }));
    for (const FakeMachine& one : machines)
      if (one.exists("calls")) one.touch("unwell");
    cause = "regressed";
  }
  const RunStatus ended = outcome();
  CHECK(ended.state == RunState::failed);
  CHECK(ended.failure.contains(cause));
  CHECK(std::ranges::count(ended.machines, Progress::reverted, &RunStatus::Machine::progress) == 1);
  CHECK(eventually([&] { return !is_frozen(view(), 0); }));
  CHECK(calls() == "apply 1.4\nrevert 1.4\n");

  on_all("apply", "true");
  REQUIRE(group.set("trial", "0s", "test"));
  run("1.5");
  CHECK(outcome().state == RunState::succeeded);
}

TEST_CASE_METHOD(Deploy, "a failure under an operator's lock reverts no deploy") {
  start(1);
  run("1.4");
  REQUIRE(outcome().state == RunState::succeeded);
  REQUIRE(group.lock({.machine = "m0", .boot = "boot-1", .by = "ann", .by_hand = true}).value().slot);
  machines[0].touch("reboot-required");
  REQUIRE(eventually([&] { return report_of("m0").blocked_by == "operator"; }));
  machines[0].remove("reboot-required");
  machines[0].touch("unwell");
  REQUIRE(eventually([&] { return report_of("m0").regressed; }));
  CHECK_FALSE(report_of("m0").reverts);
  CHECK(status().state == RunState::succeeded);
}

TEST_CASE_METHOD(Deploy, "a daemon or machine that dies during apply reverts, and does not apply again") {
  start(1);
  on_all("apply", "touch applying; exec sleep 60");
  run("1.4");
  REQUIRE(eventually([&] { return machines[0].exists("applying"); }));
  machines[0].kill();
  SECTION("the daemon") { machines[0].start(); }
  SECTION("the machine") { machines[0].come_back(); }
  CHECK(outcome().failure.contains("apply was interrupted"));
  CHECK(calls() == "apply 1.4\nrevert 1.4\n");
}

TEST_CASE_METHOD(Deploy, "a reboot that the action needs follows in the same slot") {
  start(1);
  on_all("apply", "touch reboot-required");
  run("1.4");
  reboot_next();
  CHECK(outcome().state == RunState::succeeded);
  CHECK(std::ranges::count(group.history().value(), Deed::took, &Entry::deed) == 1);
  CHECK(calls() == "apply 1.4\n");
}

TEST_CASE_METHOD(Deploy, "a run with --now does not take a waiting reboot out of its window") {
  const auto hour = (std::chrono::system_clock::now().time_since_epoch() / std::chrono::hours(1) + 6) % 24;
  REQUIRE(group.set("windows", std::to_string(hour) + ":00 1h", "test"));
  start(1);
  machines[0].touch("reboot-required");
  run("1.4");
  REQUIRE(eventually([&] { return report_of("m0").action == "deploy 1.4" && report_of("m0").blocked_by == "window"; }));
  CHECK(group.start_run({.action = {.name = "deploy"}, .machines = {"m0"}}).error().code == Errc::already_exists);
  REQUIRE(group.cancel_run("ann").value());
  REQUIRE(group.start_run({.action = {.name = "deploy", .argument = "1.5"}, .machines = {"m0"}, .ignores_windows = true}));
  CHECK(outcome().state == RunState::succeeded);
  CHECK(eventually([&] { return report_of("m0").blocked_by == "window"; }));
  CHECK_FALSE(machines[0].asked_to_reboot());
  CHECK(calls() == "apply 1.5\n");
}

TEST_CASE_METHOD(Deploy, "a run that a machine cannot apply ends before any drain") {
  start(1, {"--steps-dir", cluster.directory().string() + "/actions"});
  std::string cause;
  SECTION("a mistyped name") {
    run("1.4", "deplyo");
    cause = "there is no action";
  }
  SECTION("Windows line ends") {
    std::ofstream(cluster.directory() / "actions/deploy") << "#!/bin/sh\r\n";
    run("1.4");
    cause = "Windows line ends";
  }
  SECTION("no step can drain the service") {
    run("1.4", "deploy", "web");
    cause = "no step can drain";
  }
  SECTION("a path that somebody has written into the cluster") {
    REQUIRE(
        client.put("/conclave/action/web", to_json(Run{.action = {.run = 1, .name = "../actions/deploy"}, .machines = {"m0"}})));
    cause = "is not the name of an action";
  }
  CHECK(outcome().failure.contains(cause));
  CHECK(std::ranges::count(group.history().value(), Deed::took, &Entry::deed) == 0);
}

TEST_CASE_METHOD(Deploy, "a server that an action leaves running can go on writing") {
  start(1);
  on_all("apply", "(for i in $(seq 600); do [ -e go ] && break; sleep 0.05; done; echo log line && touch wrote) &");
  run("1.4");
  CHECK(outcome().state == RunState::succeeded);
  machines[0].touch("go");
  CHECK(eventually([&] { return machines[0].exists("wrote"); }));
}
