#include "conclave/scheduler_core/everywhere.hpp"

#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "site.hpp"

namespace conclave::scheduler {
namespace {

Spec everywhere(const std::string& more = "") {
  return parse_submission(R"({"command": "true", "everywhere": true)" + more + "}").value().specs.front();
}

/// Agents a, b and c. The leader has led for long enough to trust its list of agents.
struct Fleet : test::Site {
  Fleet() {
    for (const char* const name : {"b", "c"}) made.agent(name, {0, 0, 1}, {{"role", "web"}});
    pass_seconds(10);
  }
  void submit(const std::string& more = "") {
    made.submit(everywhere(R"(, "id": "e")" + more));
    plan();
  }
  void schedule(Overlap overlap) {
    ScheduleRecord record = hourly(overlap);
    record.job = everywhere();
    must(AddSchedule{record, false});
  }
  [[nodiscard]] std::string phases(const std::string& id) const {
    std::string text;
    for (const auto& [name, job] : made.picture.jobs_of(made.picture.specs.at(id))) {
      CHECK((job.record.agent.empty() || name == element_of(id, job.record.agent)));
      text += name.substr(id.size() + 1) + " " + std::string(name_of(job.record.phase)) + ";";
    }
    return text;
  }
  [[nodiscard]] std::string why(const std::string& job) const { return Waiting(made.picture).why(job); }
  [[nodiscard]] std::string last_run() const { return record().last_run; }
};

}  // namespace

TEST_CASE("a job runs once on each agent with its labels, also on a busy one") {
  Fleet fleet;
  fleet.made.submit(test::spec("long"));
  fleet.made.give("long", "b");
  SECTION("at once") {
    fleet.submit(R"(, "labels": {"role": "web"})");
    CHECK(fleet.phases("e") == "b running;c running;");
  }
  SECTION("when the slot that it asks for is free") {
    fleet.submit(R"(, "resources": {"slots": 1})");
    CHECK(fleet.phases("e") == "a running;b pending;c running;");
    CHECK(fleet.why("e.b").starts_with("1 slot needed"));
    fleet.finish("long", Phase::succeeded);
    CHECK(fleet.phase("e.b") == Phase::running);
  }
}

TEST_CASE("an element waits for an agent that is rebooting or drained, and never moves") {
  Fleet fleet;
  AgentRecord rebooting = fleet.made.picture.agents.at("b").record;
  rebooting.reboots = rebooting.leaving = true;
  fleet.made.put(fleet.made.keys.agent("b"), to_json(rebooting));
  fleet.made.put(fleet.made.keys.reboot("b"), to_json(rebooting));
  fleet.plan();
  fleet.made.erase(fleet.made.keys.agent("b"));
  fleet.made.put(fleet.made.keys.drain("c"), to_json(DrainRecord{}));
  fleet.submit();
  fleet.pass_minutes(10);
  CHECK(fleet.phases("e") == "a running;b pending;c pending;");
  CHECK(fleet.why("e.b") == "waiting for b to reboot");
  CHECK(fleet.why("e.c") == "c is drained or shutting down");
  fleet.made.erase(fleet.made.keys.reboot("b"));
  fleet.made.agent("b", {0, 0, 1});
  fleet.made.erase(fleet.made.keys.drain("c"));
  fleet.plan();
  CHECK(fleet.phases("e") == "a running;b running;c running;");
}

TEST_CASE("an agent that has just vanished is not left out in silence") {
  Fleet fleet;
  fleet.made.erase(fleet.made.keys.agent("b"));
  fleet.submit(R"(, "labels": {"role": "web"})");
  CHECK(fleet.phases("e") == "b pending;c running;");
  SECTION("it returns") {
    fleet.made.agent("b", {0, 0, 1}, {{"role", "web"}});
    fleet.plan();
    CHECK(fleet.phase("e.b") == Phase::running);
  }
  SECTION("it stays away") {
    fleet.pass_seconds(21);
    CHECK(fleet.made.picture.jobs.at("e.b").record.reason.starts_with("no agent could take it: b is unreachable"));
    CHECK(fleet.failures == std::vector<std::string>{"e.b"});
  }
}

TEST_CASE("an absent agent gets its element until it is forgotten, whoever leads") {
  Fleet fleet;
  fleet.made.erase(fleet.made.keys.known("b"));  // the leader must write it
  AgentRecord record = fleet.made.picture.agents.at("b").record;
  record.leaving = GENERATE(false, true);
  fleet.made.put(fleet.made.keys.agent("b"), to_json(record));
  fleet.plan();
  fleet.made.erase(fleet.made.keys.agent("b"));
  fleet.pass_minutes(30);
  fleet.elect();
  fleet.pass_minutes(1);
  CHECK(agents_of(fleet.made.picture).at("b").state == AgentState::absent);
  std::string expected = "c running;";
  SECTION("it is only away") { expected = "b pending;c running;"; }
  SECTION("an operator forgets it") {
    fleet.made.put(fleet.made.keys.gone("b"), to_json(GoneRecord{.given_up = true, .forgotten = true}));
  }
  SECTION("a month passes") { fleet.pass_seconds(std::int64_t{31} * 24 * 3600); }
  SECTION("it returns with other labels, and leaves again") {
    fleet.made.agent("b", {0, 0, 1}, {{"role", "db"}});
    fleet.plan();
    fleet.made.erase(fleet.made.keys.agent("b"));
  }
  fleet.submit(R"(, "labels": {"role": "web"})");
  CHECK(fleet.phases("e") == expected);
}

TEST_CASE("a drain stops a job with one attempt only at a deadline that the operator has set") {
  Fleet fleet;
  for (const std::uint64_t attempts : {1U, 2U}) {
    Spec spec = test::spec("with-" + std::to_string(attempts));
    spec.attempts_max = attempts;
    fleet.made.submit(spec);
    fleet.made.give(spec.id, "b");
  }
  const auto deadline_ms = GENERATE(std::optional<std::uint64_t>(), std::optional<std::uint64_t>(600'000));
  fleet.made.put(fleet.made.keys.drain("b"), to_json(drain_within(deadline_ms, "")));
  const auto is_stopped = [&](const char* job) { return fleet.made.picture.assignments.at(job).record.stop == Stop::give_back; };
  fleet.pass_minutes(9);
  CHECK_FALSE((is_stopped("with-1") || is_stopped("with-2")));
  fleet.pass_minutes(60);
  CHECK(is_stopped("with-1") == deadline_ms.has_value());
  CHECK(is_stopped("with-2"));
}

TEST_CASE("a job for no agent waits and says why, and a new leader first lets the agents return") {
  Fleet fleet;
  fleet.submit(R"(, "labels": {"role": "db"})");
  CHECK(fleet.phases("e") == "* pending;");
  CHECK(fleet.why("e.*") == "no agent has role=db");
  fleet.elect();
  fleet.made.agent("d", {0, 0, 1}, {{"role", "db"}});
  fleet.pass_seconds(5);
  fleet.made.agent("e.example.org", {0, 0, 1}, {{"role", "db"}});
  fleet.pass_seconds(5);
  CHECK(fleet.phases("e") == "d running;e.example.org running;");
}

TEST_CASE("more agents than fit into a transaction all get their element, and a dependency waits for all") {
  Fleet fleet;
  for (int number = 0; number < 250; ++number) fleet.made.agent("n" + std::to_string(number), {0, 0, 1});
  Spec after = test::spec("after");
  after.after = {"e"};
  fleet.submit();
  fleet.made.submit(after);
  REQUIRE(fleet.made.picture.assignments.size() == 253);
  for (const auto& [name, seat] : ByName<Assignment>(fleet.made.picture.assignments)) {
    REQUIRE(fleet.phase("after") == Phase::pending);
    fleet.finish(name, Phase::succeeded);
  }
  CHECK(fleet.phase("after") == Phase::running);
}

TEST_CASE("the runs of a schedule take turns on each agent, and a slow one does not hold up the others") {
  Fleet fleet;
  const Overlap overlap = GENERATE(Overlap::skip, Overlap::queue, Overlap::kill);
  fleet.schedule(overlap);
  fleet.pass_minutes(30);
  const std::string first = fleet.last_run();
  for (const char* const agent : {"a", "c"}) fleet.finish(element_of(first, agent), Phase::succeeded);
  fleet.pass_minutes(60);
  const std::string second = fleet.last_run();
  REQUIRE(second != first);
  CHECK(fleet.phases(second) == (overlap == Overlap::skip ? "a running;b cancelled;c running;" : "a running;b pending;c running;"));
  CHECK((fleet.made.picture.assignments.at(first + ".b").record.stop == Stop::cancel) == (overlap == Overlap::kill));
  fleet.finish(first + ".b", Phase::succeeded);
  CHECK(fleet.phase(second + ".b") == (overlap == Overlap::skip ? Phase::cancelled : Phase::running));
  CHECK(fleet.summary().history.runs.front().result == RunResult::succeeded);
}

TEST_CASE("a scheduled run fails on an agent that stays drained, which keeps only the latest") {
  Fleet fleet;
  fleet.made.put(fleet.made.keys.drain("c"), to_json(DrainRecord{}));
  fleet.schedule(Overlap::skip);
  fleet.pass_minutes(30);
  const std::string first = fleet.last_run();
  for (const char* const agent : {"a", "b"}) fleet.finish(element_of(first, agent), Phase::succeeded);
  fleet.pass_minutes(60);
  CHECK(fleet.phases(first) == "a succeeded;b succeeded;c dead;");
  CHECK(fleet.phases(fleet.last_run()) == "a running;b running;c pending;");
  CHECK(fleet.summary().history.runs.front().reason.ends_with("(on c; 1 of 3 agents)"));
  CHECK_FALSE(fleet.request(RunSchedule()).has_value());  // no agent could start it
  for (const char* const agent : {"a", "b"}) fleet.finish(element_of(fleet.last_run(), agent), Phase::succeeded);
  CHECK(fleet.phases(fleet.run_by_hand()) == "a running;b running;c pending;");
}

TEST_CASE("placements that mean nothing are refused, and the stored form has no plain command") {
  for (const char* const json :
       {R"({"command": "true", "everywhere": true, "count": 2})", R"({"command": "true", "everywhere": true, "spread": "rack"})",
        R"({"command": "true", "everywhere": "yes"})", R"({"command": "true", "spread": "rack"})", R"({"command": " "})",
        R"({"command": [" "]})", R"({"command": ["/bin/sh", "-c", ""]})"})
    CHECK_FALSE(parse_submission(json).has_value());
  const Spec spec = everywhere(R"(, "id": "e")");
  CHECK(spec_from_json(to_stored_json(spec)) == spec);
  CHECK_FALSE(to_stored_json(spec).contains("\"command\""));
  CHECK(check_job_name("job", std::string(64, 'j') + "." + std::string(64, 'a')).has_value());
  for (const char* const name : {"e./", "e..", "*", ".a", "e.a/b"}) CHECK_FALSE(check_job_name("job", name).has_value());
}

TEST_CASE("a dead machine costs a schedule only the run that it had") {
  test::Site site;
  site.made.agent("b", {0, 0, 8});
  ScheduleRecord record = test::Site::hourly();
  record.cron = "*/10 * * * *";
  record.job.attempts_max = Spec().attempts_max;
  site.must(AddSchedule{record, false});
  site.pass_minutes(10);
  const std::string first = site.record().last_run;
  CHECK(outlive_of(site.made.picture.specs.at(first)) == std::chrono::minutes(5));
  const int dies_after = GENERATE(0, 4, 8);
  site.pass_minutes(dies_after);
  site.made.erase(site.made.keys.agent(site.made.picture.assignments.at(first).agent));
  site.pass_minutes(17 - dies_after);
  CHECK(site.made.picture.jobs.at(first).record.reason.starts_with("outcome unknown"));
  CHECK(site.record().last_run != first);
  CHECK(site.phase(site.record().last_run) == Phase::running);
  CHECK(site.record().notes.empty());
}

}  // namespace conclave::scheduler
