#include "conclave/scheduler_core/lost_runs.hpp"

#include "conclave/test/catch.hpp"
#include "pictures.hpp"

namespace conclave::scheduler {
namespace {

constexpr Instant elected{};

Spec one_attempt(const std::string& id) {
  Spec spec = test::spec(id);
  spec.attempts_max = 1;
  return spec;
}

/// Agent "a" has the job in `phase`, and has been given up.
test::Made stranded_on_a(const Spec& spec, Phase phase = Phase::running) {
  test::Made made;
  made.submit(spec);
  made.give(spec.id, "a", phase);
  made.put(made.keys.gone("a"), to_json(GoneRecord{true, 0}));
  return made;
}

bool loses_a_run(Planner& planner, const test::Made& made, Duration after) {
  return !test::all_of<Lose>(planner.plan(made.picture, elected + after)).empty();
}

}  // namespace

TEST_CASE("a job that runs at most once is dead after a lost run, also if it is stored as pending") {
  test::Made made;
  made.submit(one_attempt("pay"));
  JobRecord record;
  record.phase = GENERATE(Phase::lost, Phase::pending);
  record.epoch = record.losses = 1;
  record.reason = "the agent is drained";
  made.job("pay", record);
  made.agent("b", {0, 0, 1});
  const auto decisions = Planner({}, elected, 1).plan(made.picture, elected);
  const auto settled = test::all_of<Settle>(decisions);
  REQUIRE(settled.size() == 1);
  CHECK(settled[0].record.phase == Phase::dead);
  CHECK(settled[0].record.reason == "outcome unknown: the agent is drained");
  CHECK(settled[0].runs_on_failure);
  CHECK(test::all_of<Assign>(decisions).empty());
}

TEST_CASE("a job that runs at most once is requeued if its lost run never started") {
  test::Made made;
  made.submit(one_attempt("pay"));
  JobRecord record;
  record.phase = Phase::lost;
  record.epoch = 1;
  made.job("pay", record);
  const auto settled = test::all_of<Settle>(Planner({}, elected, 1).plan(made.picture, elected));
  REQUIRE(settled.size() == 1);
  CHECK(settled[0].record.phase == Phase::pending);
}

TEST_CASE("a job that runs at most once is not preempted") {
  test::Made made;
  Spec running = test::spec("running");
  running.attempts_max = GENERATE(1U, 2U);
  Spec urgent = test::spec("urgent");
  urgent.priority = 99;
  made.submit(running);
  made.submit(urgent);
  made.agent("a", {0, 0, 1});
  made.give("running", "a");
  Settings preempting;
  preempting.preempt = true;
  CHECK(test::all_of<AskToStop>(Planner(preempting, elected, 1).plan(made.picture, elected)).size() == running.attempts_max - 1);
}

TEST_CASE("a run that outlives its lease stays assigned until it must have ended") {
  test::Made made = stranded_on_a(one_attempt("pay"));
  Planner planner({}, elected, 1);
  CHECK_FALSE(loses_a_run(planner, made, seconds(0)));
  CHECK_FALSE(loses_a_run(planner, made, seconds(60)));
  CHECK(planner.plan(made.picture, elected + outlive_default).empty());
  CHECK(planner.wake_at() == elected + outlive_wait(one_attempt("pay")));
  CHECK(Waiting(made.picture).why("pay").find("may go on") != std::string::npos);
  SECTION("the agent stays away") { CHECK(loses_a_run(planner, made, outlive_wait(one_attempt("pay")))); }
  SECTION("the agent was back between two rounds") {
    made.erase(made.keys.gone("a"));
    made.put(made.keys.gone("a"), to_json(GoneRecord{true, 0}));
    CHECK_FALSE(loses_a_run(planner, made, outlive_wait(one_attempt("pay"))));
    CHECK(loses_a_run(planner, made, 2 * outlive_wait(one_attempt("pay"))));
  }
}

TEST_CASE("nobody waits for a run that was not accepted, or that does not outlive its lease") {
  Spec fenced = one_attempt("pay");
  fenced.outlive_ms = 0;
  for (const test::Made& made :
       {stranded_on_a(one_attempt("pay"), Phase::assigned), stranded_on_a(fenced), stranded_on_a(test::spec("plain"))}) {
    Planner planner({}, elected, 1);
    CHECK(loses_a_run(planner, made, seconds(60)));
  }
}

TEST_CASE("outlive_ms is stored only if it was given, and has a limit") {
  CHECK(to_json(one_attempt("pay")).find("outlive_ms") == std::string::npos);
  const auto given = parse_submission(R"({"id": "pay", "command": ["true"], "attempts_max": 1, "outlive_ms": 0})");
  REQUIRE(given.has_value());
  CHECK(outlive_of(spec_from_json(to_json(given->specs[0])).value()) == milliseconds(0));
  const auto too_long = parse_submission(R"({"command": ["true"], "outlive_ms": 99999999999})");
  REQUIRE_FALSE(too_long.has_value());
  CHECK(too_long.error().context.starts_with("outlive_ms: "));
}

}  // namespace conclave::scheduler
