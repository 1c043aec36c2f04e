#include "conclave/scheduler_core/reboot.hpp"

#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/placement.hpp"
#include "site.hpp"

using namespace conclave;
using namespace conclave::scheduler;
using namespace conclave::scheduler::test;

namespace {

/// Agent b is the only one that can take the runs of the schedule.
struct RebootSite : Site {
  explicit RebootSite(const std::string& cron = "35 0 * * *") {
    undrain();
    ScheduleRecord wanted = hourly();
    wanted.cron = cron;
    wanted.job.labels = {{"host", "b"}};
    wanted.job.timeout_ms = 30'000;
    wanted.done_ms = now_ms;
    made.put(made.keys.schedule("n"), to_json(wanted));
    plan();
  }
  void drain() {
    AgentRecord agent = made.picture.agents.at("b").record;
    agent.leaving = agent.reboots = true;
    made.put(made.keys.agent("b"), to_json(agent));
    made.put(made.keys.reboot("b"), to_json(agent));
    plan();
  }
  void go_down() {
    made.erase(made.keys.agent("b"));
    plan();
  }
  void undrain() {
    made.agent("b", {0, 0, 8}, {{"host", "b"}});
    made.erase(made.keys.reboot("b"));
    plan();
  }
  [[nodiscard]] std::string_view state() const { return name_of(agents_of(made.picture).at("b").state); }
  [[nodiscard]] Phase last_run() const { return phase(record().last_run); }
};

}  // namespace

TEST_CASE("a job goes to a machine that needs a reboot only if no other has room, or for its spread") {
  Made made;
  made.agent("a", {0, 0, 8}, {{"zone", "1"}});
  made.agent("b", {0, 0, 2}, {{"zone", "2"}});
  AgentRecord queued_for_reboot = made.picture.agents.at("a").record;
  queued_for_reboot.needs_reboot = true;
  made.put(made.keys.agent("a"), to_json(queued_for_reboot));
  Spec job = spec("j");
  const auto three_places = [&] {
    Placement placement(made.picture);
    std::string agents;
    for (int i = 0; i < 3; ++i) agents += placement.place(job).value_or("-");
    return agents;
  };
  CHECK(three_places() == "bba");
  job.spread = "zone";
  CHECK(three_places() == "bab");
}

TEST_CASE("the machine with a bad update is the last choice, although it alone needs no reboot") {
  Made made;
  const auto add = [&](const std::string& name, std::string_view status) {
    AgentRecord agent;
    agent.capacity.slots = 2;
    agent.needs_reboot = announces_reboot(status);
    agent.unhealthy = reports_unhealthy(status);
    made.put(made.keys.agent(name), to_json(agent));
  };
  add("a", GENERATE(R"({"healthy": false})", R"({"healthy": true, "regressed": true})"));
  add("b", R"({"healthy": true, "needs_reboot": true, "strategy": "lock"})");
  const Spec job = spec("j");
  Placement placement(made.picture);
  for (const char* const expected : {"b", "b", "a"}) CHECK(placement.place(job).value_or("") == expected);
}

TEST_CASE("a scheduled run waits for its rebooting machine, past its time limit, later due times and a change of leader") {
  RebootSite site(GENERATE("35 0 * * *", "*/5 * * * *"));
  site.drain();
  CHECK(site.summary().blocker == Blocker::none);
  site.go_down();
  site.pass_minutes(5);
  const std::string run = site.record().last_run;
  site.elect();
  site.pass_minutes(20);
  CHECK(site.state() == "rebooting");
  CHECK(site.summary().blocker == Blocker::none);
  CHECK(Waiting(site.made.picture).why(run) == "waiting for b to reboot");
  site.undrain();
  CHECK(site.phase(run) == Phase::running);
  CHECK(site.failures.empty());
}

TEST_CASE("a schedule says that it waits for a reboot once its next run is due, under every overlap policy") {
  RebootSite site("*/5 * * * *");
  ScheduleRecord wanted = site.record();
  wanted.overlap = GENERATE(Overlap::skip, Overlap::queue, Overlap::kill);
  site.must(AddSchedule{wanted, true});
  site.drain();
  site.pass_minutes(9);
  CHECK(site.last_run() == Phase::pending);
  CHECK(site.summary().why_missed.empty());
  site.pass_minutes(2);
  const std::string run = site.record().last_run;
  CHECK(site.summary().why_missed == run + " has not started: waiting for b to reboot");
  site.undrain();
  site.finish(run, Phase::succeeded);
  CHECK(site.summary().why_missed.empty());
}

TEST_CASE("the wait ends for a machine that stays down or stays drained") {
  const bool is_down = GENERATE(true, false);
  RebootSite site;
  site.drain();
  if (is_down) site.go_down();
  site.pass_minutes(29);
  CHECK(site.last_run() == Phase::pending);
  site.pass_minutes(2);
  CHECK(site.state() == (is_down ? "lost" : "draining"));
  CHECK(site.summary().blocker == Blocker::no_agent);
  CHECK(site.last_run() == Phase::dead);
  CHECK(site.failures.size() == 1);
}

TEST_CASE("neither a long drain nor an earlier reboot shortens the wait") {
  RebootSite site("0 1 * * *");
  site.drain();
  site.pass_minutes(20);
  site.undrain();
  site.made.submit(spec("long"));
  site.made.give("long", "b");
  site.drain();
  site.pass_minutes(120);
  site.finish("long", Phase::succeeded);
  site.go_down();
  site.pass_minutes(29);
  CHECK(site.state() == "rebooting");
  CHECK(site.last_run() == Phase::pending);
}

TEST_CASE("nothing waits for a rebooting machine that could not take it afterwards") {
  RebootSite site;
  site.drain();
  site.go_down();
  Spec large = site.record().job;
  large.resources.slots = 9;
  CHECK_FALSE(why_no_agent(site.made.picture, large).empty());
  CHECK(awaited_reboot(site.made.picture, spec("anywhere")).empty());
  site.made.put(site.made.keys.drain("b"), to_json(DrainRecord{}));
  site.pass_minutes(6);
  CHECK(site.last_run() == Phase::dead);
}

TEST_CASE("of the agents whose jobs have long postponed their reboots, one takes what no other agent can") {
  Made made;
  AgentRecord busy;
  busy.capacity.slots = 2;
  busy.last_resort = true;
  for (const char* const name : {"a", "b"}) made.put(made.keys.agent(name), to_json(busy));
  const auto takers = [&](const Spec& job) {
    Placement placement(made.picture);
    std::string agents;
    for (int i = 0; i < 5; ++i) agents += placement.place(job).value_or("");
    return agents + ": " + placement.why_not(job);
  };
  Spec large = spec("large");
  large.resources.slots = 2;
  CHECK(takers(spec("x")) == "aa: 1 slot needed, 0 free on a");
  made.agent("c", {0, 0, 1});
  CHECK(takers(spec("x")) == "c: 1 slot needed, 0 free on c");
  CHECK(takers(large).starts_with("a:"));
  busy.leaving = busy.reboots = true;
  for (const std::string& key : {made.keys.agent("a"), made.keys.reboot("a")}) made.put(key, to_json(busy));
  CHECK(takers(large) == ": waiting for a to reboot");
  made.put(made.keys.drain("a"), to_json(DrainRecord{}));
  CHECK(takers(large).starts_with("b:"));
}

TEST_CASE("only a reboot that locksmithd will carry out counts") {
  CHECK(announces_reboot(R"({"needs_reboot": true, "strategy": "lock"})"));
  for (const char* const status : {R"({"needs_reboot": true, "strategy": "off"})", R"({"needs_reboot": false, "strategy": "lock"})",
                                   R"({"needs_reboot": "no"})", R"({"needs_reboot": tr)", "[]", ""})
    CHECK_FALSE(announces_reboot(status));
}
