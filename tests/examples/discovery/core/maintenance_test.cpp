#include "conclave/discovery_core/maintenance.hpp"

#include <sstream>

#include "conclave/discovery_core/instance_health.hpp"
#include "conclave/discovery_core/reboot_step.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::discovery {
namespace {

InstanceStatus checked_instance(const std::string& service, bool passes) {
  return {service + ".toml", {service, "a"}, passes, passes, true, passes ? "" : "tcp: refused"};
}

AgentStatus agent_with(std::vector<InstanceStatus> instances) { return {.has_started = true, .instances = std::move(instances)}; }

AgentStatus database_as(const std::string& current) {
  AgentStatus status = agent_with({});
  for (const char* const role : {"primary", "replica"})
    status.instances.push_back({role, {"db", role}, role == current, role == current, true, "status 503", false, "10.0.0.1:5432"});
  return status;
}

RebootState record_of(const AgentStatus& status) { return end_drain(begin_drain({}, status, "kernel")); }

/// Each word is an id of one letter, and then its marks: `!` fails, `?` has no result, `-` is drained, `x` has no file.
AgentStatus web_servers(const std::string& words) {
  AgentStatus status = agent_with({});
  std::istringstream stream(words);
  for (std::string word; stream >> word;) {
    const auto has = [&word](char mark) { return word.find(mark) != std::string::npos; };
    InstanceStatus instance = checked_instance("web", !has('!') && !has('?'));
    instance.file = instance.endpoint = instance.name.id = word.substr(0, 1);
    if (has('?')) instance.is_healthy.reset();
    instance.is_drained_by_operator = has('-');
    if (has('-')) status.drained.insert(instance.name);
    if (!has('x')) status.instances.push_back(instance);
  }
  return status;
}

/// The first of `states` is before the reboot. Returns the answer of `health` to each later one.
std::string answers_to(std::initializer_list<const char*> states) {
  const RebootState state = record_of(web_servers(*states.begin()));
  std::set<InstanceName> counted;
  HealthAnswer answer;
  std::string answers;
  for (const auto* words = states.begin() + 1; words != states.end(); ++words) {
    AgentStatus status = web_servers(*words);
    status.counted = counted;
    status.counted = counted = counted_instances(state.passing, status);
    answer = assess_health(state, status, answer.regressed);
    answers += answer.is_certain ? " stop" : answer.problem ? " wait" : " go";
  }
  return answers.substr(1);
}

}  // namespace

TEST_CASE("a request for maintenance is no request to drain an instance, and the reverse") {
  CHECK(maintenance_key("web-2").starts_with(drains_prefix));
  CHECK_FALSE(instance_name(maintenance_key("web-2"), drains_prefix));
  CHECK(machine_of_maintenance_key(maintenance_key("web-2")) == "web-2");
  for (const char* const service : {"machine", "machine/web"})
    CHECK_FALSE(machine_of_maintenance_key(key_of({service, "a"}, drains_prefix)));
}

TEST_CASE("a draining record carries both causes of maintenance") {
  recipes::core::ServiceRecord record;
  store_maintenance({"new disk", "kernel"}, record.meta);
  CHECK_FALSE(maintenance_in(record).is_active());
  record.state = recipes::core::ServiceState::draining;
  CHECK(describe(maintenance_in(record)) == "new disk; rollout: kernel");
  CHECK(describe(Maintenance{.by_operator = ""}) == "no reason given");
  CHECK(describe(Maintenance{.for_reboot = ""}) == "rollout");
}

TEST_CASE("a drain waits for check results, and then for every record") {
  CHECK(awaited_before_drain({}));
  AgentStatus status = agent_with({checked_instance("web", true), {"db.toml", {"db", "a"}}});
  CHECK(awaited_before_drain(status) == "instance a of db has no check result yet");
  status.instances[1].is_healthy = false;
  CHECK_FALSE(awaited_before_drain(status));
  status.drains_for_reboot = true;
  CHECK(awaited_for_drain(status) == "the cluster does not have instance a of db as draining yet");
  status.instances[1].is_published = true;
  CHECK_FALSE(awaited_for_drain(status));
  status.drains_for_reboot = false;
  CHECK(awaited_for_drain(status));
}

TEST_CASE("only an operator's maintenance of the whole machine is an objection, with or without instances") {
  AgentStatus status = web_servers(GENERATE("", "a", "a-"));
  status.drains_for_reboot = GENERATE(false, true);
  CHECK_FALSE(maintenance_objection(status));
  status.is_in_maintenance = true;
  CHECK(maintenance_objection(status) == "in maintenance: no reason given");
  status.maintenance_reason = "firmware flash";
  CHECK(maintenance_objection(status) == "in maintenance: firmware flash");
}

TEST_CASE("a drain of one service records all, can only grow, and keeps its first record") {
  const AgentStatus before = agent_with({checked_instance("web", true), checked_instance("db", true)});
  const AgentStatus after = agent_with({checked_instance("web", false), checked_instance("db", false)});
  const RebootState web = begin_drain({}, before, "deploy", false, "web");
  CHECK(web.drains("web"));
  CHECK_FALSE(web.drains("db"));
  CHECK(begin_drain(web, after, "deploy", false, "web") == web);
  const RebootState whole = begin_drain({}, before, "deploy");
  CHECK(whole.drains("db"));
  CHECK(begin_drain(web, after, "deploy") == whole);
  CHECK(begin_drain(web, after, "deploy", false, "db") == whole);
  CHECK(begin_drain(whole, after, "deploy", false, "web") == whole);
  CHECK(end_drain(web) == end_drain(whole));
  CHECK_FALSE(end_drain(web).drains("web"));
  CHECK(begin_drain(end_drain(whole), before, "deploy", false, "web") == web);
}

TEST_CASE("a drain of one service waits only for its records, and a wider one for the agent to widen it") {
  AgentStatus status = agent_with({checked_instance("web", true), checked_instance("db", true)});
  status.drains_for_reboot = true;
  status.drained_service = "web";
  CHECK(awaited_for_drain(status));
  status.instances[1].is_published = false;
  CHECK_FALSE(awaited_for_drain(status, "web"));
  status.instances[0].is_published = false;
  CHECK(awaited_for_drain(status, "web"));
}

TEST_CASE("a machine serves a service whatever the health of its instance") {
  for (const char* const words : {"a", "a!", "a?", "a-"}) CHECK_FALSE(lack_of_service(web_servers(words), "web"));
  AgentStatus status = web_servers("a");
  CHECK(lack_of_service(status, "db") == "this machine has no instance of db");
  status.invalid_files["db.toml"] = "port: is required";
  CHECK(lack_of_service(status, "db") == "this machine has no instance of db; db.toml is invalid: port: is required");
}

TEST_CASE("a repeated drain keeps the passing instances of the first, and the next reboot does not") {
  const AgentStatus stopped = agent_with({checked_instance("web", false)});
  const RebootState first = begin_drain({}, agent_with({checked_instance("web", true), checked_instance("db", false)}), "kernel");
  CHECK(first == RebootState{"kernel", {InstanceName{"web", "a"}}, false, true});
  CHECK(begin_drain(first, stopped, "kernel") == first);
  CHECK(begin_drain({.passing = first.passing}, stopped, "libc").passing.empty());
  CHECK(begin_drain(end_drain(first), stopped, "on probation", true).passing == first.passing);
}

TEST_CASE("an instance that passed before and is missing or fails is a regression, until it is accepted") {
  AgentStatus status =
      agent_with({checked_instance("legacy", false), checked_instance("api", true), checked_instance("web", true)});
  const RebootState state = record_of(status);
  InstanceStatus& web = status.instances.back();
  CHECK_FALSE(assess_health(state, status).problem);
  SECTION("it fails") { web = checked_instance("web", false); }
  SECTION("it fails in another file") { web = {"www.toml", {"web", "a"}, false}; }
  SECTION("it fails under another id") { web = {"web.toml", {"web", "b"}, false}; }
  SECTION("its file is gone") { status.instances.pop_back(); }
  SECTION("its file describes another service") { web.name.service = "wbe"; }
  const HealthAnswer answer = assess_health(state, status);
  CHECK(answer.is_certain);
  CHECK(answer.regressed == std::set<InstanceName>{{"web", "a"}});
  CHECK(answer.problem.value().find("legacy") == std::string::npos);
  CHECK(accept_present(state, status) == record_of(agent_with({checked_instance("api", true)})));
}

TEST_CASE("a service needs as many working instances as before, whatever they are called") {
  CHECK(answers_to({"a", "b?", "b", "b!"}) == "wait go stop");
  CHECK(answers_to({"a", "a b!", "a b", "a! b", "b", ""}) == "go go go go stop");
  CHECK(answers_to({"a", "a- b", "a-x b", "a-x b!"}) == "go go stop");
  CHECK(answers_to({"a b", "c", "c d"}) == "stop go");
  CHECK(answers_to({"a b!", "c d!"}) == "go");
  CHECK(answers_to({"a-", "b-"}) == "go");
}

TEST_CASE("a drain excuses only the instance that it names, and only if that one counted") {
  CHECK(answers_to({"a", "b", "b-", "b-!", "b-x"}) == "go go go go");
  CHECK(answers_to({"a b!", "a-! b!", "a-x b!"}) == "go go");
  CHECK(answers_to({"a b!", "a b-!", "a! b-!"}) == "go stop");
  CHECK(answers_to({"a b-!", "b-?", "b-!"}) == "wait stop");
  CHECK(answers_to({"a b-x", "b-x"}) == "stop");
  CHECK(answers_to({"b", "a b", "a- b", "a- b!"}) == "go go stop");
  CHECK(answers_to({"a b", "a b-x", "a! b-x", "c b-x"}) == "go stop go");
  CHECK(answers_to({"a", "b", "b!", "b-!", "b-x", "c"}) == "go stop stop stop go");
}

TEST_CASE("a drain on probation and accept count a replacement once") {
  const RebootState state = record_of(web_servers("a b"));
  CHECK(end_drain(begin_drain(state, web_servers("c d"), "libc", true)) == record_of(web_servers("c d")));
  CHECK(begin_drain(state, web_servers("c"), "libc", true).passing.size() == 2);
  CHECK(accept_present(state, web_servers("c d!")) == record_of(web_servers("c")));
}

TEST_CASE("a missing instance is reported with its likely cause") {
  const RebootState state = record_of(web_servers("a"));
  CHECK(assess_health(state, web_servers("b!")).problem ==
        "an instance of web is missing, and another fails its checks: tcp: refused");
  AgentStatus status = web_servers("");
  status.invalid_files["www.toml"] = "port: is required";
  CHECK(assess_health(state, status).problem == "an instance of web is missing, and www.toml is invalid: port: is required");
}

TEST_CASE("health reports maintenance unless an instance had regressed, even one that the agent has forgotten") {
  const RebootState state = record_of(web_servers("a"));
  AgentStatus status = web_servers("a-x b-!");
  CHECK_FALSE(assess_health(state, status).is_in_maintenance);
  status.is_in_maintenance = true;
  CHECK(assess_health(state, status).is_in_maintenance);
  CHECK(assess_health({}, status).is_in_maintenance);
  const HealthAnswer answer = assess_health(state, status, {InstanceName{"web", "b"}});
  CHECK(answer.is_certain);
  CHECK_FALSE(answer.is_in_maintenance);
}

TEST_CASE("health waits while it cannot tell") {
  AgentStatus status = agent_with({checked_instance("web", true)});
  const RebootState state = record_of(status);
  SECTION("the agent has not started") { status = {}; }
  SECTION("the health is inherited, or one run has failed") { status.instances[0].has_passed = false; }
  SECTION("the instance is not registered") { status.instances[0].is_published = false; }
  SECTION("it is still drained") { status.drains_for_reboot = true; }
  CHECK(assess_health(state, status).problem);
  CHECK_FALSE(assess_health(state, status).is_certain);
}

TEST_CASE("an operator's drain excuses what fails afterwards, but not what had regressed") {
  const RebootState state = record_of(agent_with({checked_instance("web", true), checked_instance("gone", true)}));
  AgentStatus status = agent_with({checked_instance("web", false)});
  const auto regressed = assess_health(state, status).regressed;
  REQUIRE(regressed.size() == 2);
  status.instances[0].is_drained_by_operator = true;
  status.drained.insert({"gone", "a"});
  CHECK_FALSE(assess_health(state, status).problem);
  CHECK(assess_health(state, status, regressed).regressed == regressed);
  CHECK_FALSE(health_without_agent(state, true).problem);
  CHECK(health_without_agent(state, true, regressed).is_certain);
}

TEST_CASE("an agent that ran before the drain must return, even if it has no instances") {
  const RebootState state = record_of(agent_with({}));
  CHECK(health_without_agent(state, false).is_certain);
  CHECK_FALSE(health_without_agent(accept_present(state, {}), false).problem);
}

TEST_CASE("a server may change its role, but must have one and keep the files of all") {
  const RebootState state = record_of(database_as(GENERATE("primary", "replica")));
  for (const char* const role : {"primary", "replica"}) {
    CHECK_FALSE(assess_health(state, database_as(role)).problem);
    CHECK_FALSE(failing_instance(database_as(role)));
  }
  CHECK(failing_instance(database_as("none")));
  AgentStatus broken = database_as("none");
  const std::string cause = "an instance of db passed its checks before the drain, but fails now in every role: status 503";
  CHECK(assess_health(state, broken).problem == cause);
  broken.instances[1].failing = "not synchronous";
  CHECK(assess_health(state, broken).problem == cause + "; not synchronous");
  CHECK(failing_instance(broken).value().ends_with("status 503; not synchronous"));
  for (InstanceStatus& role : broken.instances) role.failing = role.file + ": " + std::string(300, 'x');
  const std::string line = assess_health(state, broken).problem.value();
  CHECK(line.size() < 400);
  CHECK(line.contains("; replica: x"));
  AgentStatus status = database_as("primary");
  SECTION("the idle role's file is gone") { status.instances.pop_back(); }
  SECTION("another server passes") { status.instances[0].endpoint = "10.0.0.1:5433"; }
  CHECK(assess_health(state, status).is_certain);
}

TEST_CASE("neither inherited health nor a check whose latest run failed has passed") {
  InstanceHealth health({.is_healthy = true});
  health.set_checks({Thresholds()});
  CHECK_FALSE(health.has_passed());
  health.note(0, "", Instant(), "");
  CHECK(health.has_passed());
  health.note(0, "refused", Instant(), "");
  CHECK(health.report().is_healthy == true);
  CHECK_FALSE(health.has_passed());
}

TEST_CASE("tags select instances, and hide the services that have none of them") {
  Services all;
  all["web"]["a"].tags = {"blue", "Public"};
  all["web"]["b"].tags = {"publicity"};
  all["admin"]["a"].tags = {"internal"};
  CHECK(select_by_tags(all, {"public"}) == Services{{"web", {{"a", all["web"]["a"]}}}});
  CHECK(select_by_tags(all, {"public", "internal"}).size() == 2);
  CHECK(select_by_tags(all, {}) == all);
  CHECK(select_by_tags(all, {"*"}) == all);
}

}  // namespace conclave::discovery
