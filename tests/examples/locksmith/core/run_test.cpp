#include "conclave/locksmith_core/change.hpp"
#include "conclave/locksmith_core/safeguards.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::locksmith {
namespace {

Action deploy_action() { return {.run = 7, .name = "deploy", .argument = "1.4", .service = "web"}; }

Change applied_change() { return end_change(begin_change({}, deploy_action(), false), ""); }

struct TwoInRun {
  TwoInRun() {
    runs.run = Run{.action = deploy_action(), .machines = {"a", "b"}};
    for (const char* const id : {"a", "b"}) group.machines.push_back({.id = id, .presence = Presence{.version = actions_version}});
  }
  void reports(const std::string& id, Progress progress) { runs.results[id] = {7, progress}; }
  [[nodiscard]] RunStatus status() const { return run_status(runs, group); }

  RunView runs;
  GroupView group;
};

}  // namespace

TEST_CASE("an action's name is never a path") {
  for (const char* const name : {"", "../bin/sh", "/bin/sh", "a/b", "..", ".hidden", "-rf", "a b", "a\n"})
    CHECK_FALSE(check_action_name(name));
  for (const char* const name : {"deploy", "apt-upgrade", "deploy_v2.sh"}) CHECK(check_action_name(name));
}

TEST_CASE("an argument is stored as it is, or refused") {
  Run run{.action = deploy_action(), .machines = {"a"}};
  run.action.argument = "$(reboot) \"ü\"\n--x";
  REQUIRE(check(run));
  CHECK(run_from_json(to_json(run)) == run);
  run.action.argument = GENERATE(std::string("\xff"), std::string(1, '\0'), std::string(action_argument_bytes_max + 1, 'x'));
  CHECK_FALSE(check(run));
}

TEST_CASE("stored failures sort by their runs") {
  CHECK(encode(RunFailure{9, "z"}) < encode(RunFailure{10}));
  CHECK(encode(RunFailure{10, "a"}) > encode(RunFailure{10}));
  CHECK(decode_run_failure(encode(RunFailure{10, "1 a"})) == RunFailure{10, "1 a"});
}

TEST_CASE_METHOD(TwoInRun, "a run succeeds only when every machine is done") {
  runs.results["b"] = {6, Progress::done};
  reports("a", Progress::done);
  CHECK(status().state == RunState::running);
  CHECK(status().has_waiters);
  reports("b", Progress::applied);
  CHECK(status().state == RunState::running);
  CHECK_FALSE(status().has_waiters);
  reports("b", Progress::done);
  runs.failure = {6, "an earlier run"};
  CHECK(status().state == RunState::succeeded);
}

TEST_CASE_METHOD(TwoInRun, "a revert that works does not open a failed run") {
  runs.failure = {7, "a: apply exited with code 1"};
  reports("a", Progress::reverting);
  CHECK(status().is_busy);
  reports("a", Progress::reverted);
  CHECK_FALSE(status().is_busy);
  CHECK_FALSE(runs.is_open());
  CHECK(status().state == RunState::failed);
}

TEST_CASE_METHOD(TwoInRun, "a machine that dies on probation fails the run only if it has the change") {
  group.machines[0].presence.reset();
  group.machines[0].last_unhealthy = Presence{.regressed = true, .on_probation = true};
  CHECK(status().state == RunState::running);
  reports("a", Progress::applied);
  CHECK(status().failure == "a: stopped reporting");
}

TEST_CASE_METHOD(TwoInRun, "a run must not name a machine that would ignore it") {
  CHECK(why_no_run(group, "a").empty());
  SECTION("an older daemon") { group.machines[0].presence->version = 0; }
  SECTION("no daemon") { group.machines[0].has_daemon = false; }
  SECTION("a silent daemon") { group.machines[0].presence.reset(); }
  SECTION("a daemon that says so") { group.machines[0].presence->why_no_runs = "off"; }
  CHECK_FALSE(why_no_run(group, "a").empty());
}

TEST_CASE("a failed or interrupted apply is reverted, and a revert is not repeated") {
  Change change = begin_change({}, deploy_action(), false);
  SECTION("failed") { change = end_change(change, "exited with code 1"); }
  SECTION("interrupted") { change = interrupt_change(decode_safeguards(encode(Safeguards{.change = change})).value().change); }
  CHECK_FALSE(change.failure.empty());
  const Action revert = due_revert(change).value();
  CHECK(title_of(revert) == "revert of deploy 1.4");
  change = interrupt_change(begin_change(change, revert, false));
  CHECK(change.progress == Progress::revert_failed);
  CHECK(has_change(change.progress));
}

TEST_CASE("a change is done after its checks and its trial, and is blamed for a regression until the probation ends") {
  Change change = follow_change(applied_change(), {.is_proving = true});
  change = follow_change(change, {.on_probation = true, .on_trial = true});
  CHECK(change.progress == Progress::applied);
  change = follow_change(change, {.on_probation = true});
  CHECK(change.progress == Progress::done);
  const Change regressed = follow_change(change, {.regression = "web fails", .on_probation = true});
  CHECK(due_revert(regressed));
  CHECK(accept_change(regressed).progress == Progress::kept);
  CHECK_FALSE(due_revert(follow_change(follow_change(change, {}), {.regression = "web fails", .on_probation = true})));
}

TEST_CASE("a fix is not blamed for the regression that it found, unless it does not help") {
  const Change fix = end_change(begin_change({}, deploy_action(), true), "");
  CHECK_FALSE(due_revert(follow_change(fix, {.regression = "web fails", .is_proving = true})));
  CHECK(due_revert(follow_change(fix, {.regression = "web fails", .is_stuck = true, .is_proving = true})));
}

}  // namespace conclave::locksmith
