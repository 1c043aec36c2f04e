#include "conclave/discovery_core/maintenance.hpp"

#include "conclave/discovery_core/instance_health.hpp"
#include "conclave/discovery_core/reboot_step.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::discovery {
namespace {

InstanceStatus checked_instance(const std::string& service, bool passes) {
  return {service + ".toml", {service, "a"}, passes, passes, true, passes ? "" : "tcp: refused"};
}

AgentStatus agent_with(std::vector<InstanceStatus> instances) { return {.has_started = true, .instances = std::move(instances)}; }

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
  CHECK(describe(maintenance_in(record)) == "new disk; reboot: kernel");
  CHECK(describe(Maintenance{.by_operator = ""}) == "no reason given");
  CHECK(describe(Maintenance{.for_reboot = ""}) == "reboot");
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

TEST_CASE("a repeated drain keeps the passing instances of the first, and the next reboot does not") {
  const AgentStatus stopped = agent_with({checked_instance("web", false)});
  const RebootState first = begin_drain({}, agent_with({checked_instance("web", true), checked_instance("db", false)}), "kernel");
  CHECK(first == RebootState{"kernel", {{"web.toml", {"web", "a"}}}});
  CHECK(begin_drain(first, stopped, "kernel") == first);
  CHECK(begin_drain({.passing = first.passing}, stopped, "libc").passing.empty());
}

TEST_CASE("health waits only for the instances that passed before and still exist") {
  const RebootState state{.passing = {{"web.toml", {"web", "a"}}}};
  AgentStatus status = agent_with({checked_instance("web", true), checked_instance("db", false)});
  InstanceStatus& web = status.instances[0];
  CHECK_FALSE(awaited_for_health(state, status));
  CHECK_FALSE(awaited_for_health(state, agent_with({})));
  CHECK_FALSE(awaited_for_health({}, {}));
  CHECK(awaited_for_health(state, {}));
  SECTION("it fails") { web = checked_instance("web", false); }
  SECTION("its health is only inherited") { web.has_passed = false; }
  SECTION("it is not registered") { web.is_published = false; }
  SECTION("it is still drained") { status.drains_for_reboot = true; }
  SECTION("it fails in another file") { web = {"www.toml", {"web", "a"}, false}; }
  SECTION("it fails under another id") { web = {"web.toml", {"web", "b"}, false}; }
  SECTION("its file has become invalid") { status = {.has_started = true, .invalid_files = {{"web.toml", "prot: unknown key"}}}; }
  CHECK(awaited_for_health(state, status));
}

TEST_CASE("inherited health has not passed") {
  InstanceHealth health({.is_healthy = true});
  health.set_checks({Thresholds()});
  CHECK_FALSE(health.has_passed());
  health.note(0, "", Instant(), "");
  CHECK(health.has_passed());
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
