#include "conclave/discovery_core/reboot_step.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "mutants.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* agent_not_started = "the discovery agent has not reached the cluster yet";
constexpr std::size_t regressions_listed_max = 3;

std::string instance_title(const InstanceName& name) { return "instance " + name.id + " of " + name.service; }

/// Follows an instance whose file was renamed, and a file whose instance got another id.
const InstanceStatus* successor_of(const PassingInstance& before, const AgentStatus& status) {
  auto found = std::ranges::find(status.instances, before.name, &InstanceStatus::name);
  if (found == status.instances.end()) found = std::ranges::find(status.instances, before.file, &InstanceStatus::file);
  return found == status.instances.end() || found->name.service != before.name.service ? nullptr : &*found;
}

/// Includes the instance itself.
std::vector<const InstanceStatus*> roles_of(const InstanceStatus& instance, const AgentStatus& status) {
  if (instance.endpoint.empty() || mutants::role_change_regresses) return {&instance};
  std::vector<const InstanceStatus*> roles;
  for (const InstanceStatus& other : status.instances)
    if (other.name.service == instance.name.service && other.endpoint == instance.endpoint) roles.push_back(&other);
  CONCLAVE_ASSERT(!roles.empty());
  return roles;
}

HealthAnswer health_of_missing(const PassingInstance& before, const AgentStatus& status) {
  const std::string missing = instance_title(before.name) + " is missing, because " + before.file;
  if (const auto invalid = status.invalid_files.find(before.file); invalid != status.invalid_files.end())
    return {missing + " is invalid: " + invalid->second, true};
  if (mutants::ignore_vanished_instance) return {};
  const auto other = std::ranges::find(status.instances, before.file, &InstanceStatus::file);
  return {missing + (other == status.instances.end() ? " is gone" : " now describes " + other->name.service), true};
}

HealthAnswer health_of_server(const InstanceStatus& instance, const AgentStatus& status) {
  if (instance.has_passed && instance.is_published) return {};
  const auto roles = roles_of(instance, status);
  if (std::ranges::any_of(roles, [](const InstanceStatus* role) { return role->has_passed && role->is_published; })) return {};
  const std::string title = roles.size() == 1 ? instance_title(instance.name) : instance.name.service + " at " + instance.endpoint;
  if (std::ranges::any_of(roles, &InstanceStatus::has_passed)) return {title + " is not registered yet"};
  const std::string passed = title + " passed its checks before the reboot, but ";
  if (std::ranges::any_of(roles, [](const InstanceStatus* role) { return role->is_healthy != false; }))
    return {passed + "they have no clear result yet"};
  return {passed + (roles.size() == 1 ? "fails now: " : "fails now in every role: ") + roles.front()->failing, true};
}

std::string regressions_text(const std::vector<std::string>& regressions) {
  const std::size_t listed = std::min(regressions.size(), regressions_listed_max);
  std::string text;
  for (std::size_t i = 0; i < listed; ++i) text += (i == 0 ? "" : "; ") + regressions[i];
  return listed == regressions.size() ? text : text + "; and " + std::to_string(regressions.size() - listed) + " more";
}

}  // namespace

std::optional<std::string> awaited_before_drain(const AgentStatus& status) {
  if (!status.has_started) return agent_not_started;
  for (const InstanceStatus& instance : status.instances)
    if (!instance.is_healthy.has_value()) return instance_title(instance.name) + " has no check result yet";
  return std::nullopt;
}

std::optional<std::string> awaited_for_drain(const AgentStatus& status) {
  if (!status.has_started) return agent_not_started;
  if (!status.drains_for_reboot) return "the discovery agent has not begun to drain; see its log";
  for (const InstanceStatus& instance : status.instances)
    if (!instance.is_published) return "the cluster does not have " + instance_title(instance.name) + " as draining yet";
  return std::nullopt;
}

HealthAnswer assess_health(const RebootState& state, const AgentStatus& status, std::set<InstanceName> regressed) {
  if (!state.expects_agent()) return {};
  if (!status.has_started) return {agent_not_started, false, std::move(regressed)};
  if (status.drains_for_reboot) return {"the instances are still drained for the reboot", false, std::move(regressed)};
  HealthAnswer answer;
  std::vector<std::string> regressions;
  for (const PassingInstance& before : state.passing) {
    const InstanceStatus* const now = successor_of(before, status);
    const bool is_drained = now != nullptr ? now->is_drained_by_operator : status.drained.contains(before.name);
    const bool had_regressed = regressed.contains(before.name);
    if (is_drained && !had_regressed) continue;
    const HealthAnswer one = now != nullptr ? health_of_server(*now, status) : health_of_missing(before, status);
    if (!one.problem) continue;
    if (one.is_certain || had_regressed) answer.regressed.insert(before.name);
    if (one.is_certain && std::ranges::find(regressions, *one.problem) == regressions.end()) regressions.push_back(*one.problem);
    if (!answer.problem) answer.problem = one.problem;
  }
  answer.is_certain = !regressions.empty();
  if (answer.is_certain) answer.problem = regressions_text(regressions);
  return answer;
}

HealthAnswer health_without_agent(const RebootState& state, bool is_retired, std::set<InstanceName> regressed) {
  if (!state.expects_agent() || (is_retired && regressed.empty())) return {};
  return {agent_is_down, true, std::move(regressed)};
}

std::set<InstanceName> missing_instances(const std::vector<PassingInstance>& record, const AgentStatus& status) {
  std::set<InstanceName> missing;
  for (const PassingInstance& before : record)
    if (successor_of(before, status) == nullptr) missing.insert(before.name);
  return missing;
}

bool server_is_healthy(const InstanceStatus& instance, const AgentStatus& status) {
  const auto is_healthy = [](const InstanceStatus* role) { return role->is_healthy == true; };
  return is_healthy(&instance) || std::ranges::any_of(roles_of(instance, status), is_healthy);
}

std::optional<std::string> failing_instance(const AgentStatus& status) {
  for (const InstanceStatus& instance : status.instances)
    if (instance.is_healthy == false && !instance.is_drained_by_operator && !server_is_healthy(instance, status))
      return instance_title(instance.name) + " fails its checks: " + instance.failing;
  return std::nullopt;
}

std::optional<std::string> lost_by_reboot(const AgentStatus& status) {
  for (const InstanceStatus& instance : status.instances) {
    const auto invalid = status.invalid_files.find(instance.file);
    if (invalid != status.invalid_files.end() && server_is_healthy(instance, status))
      return instance_title(instance.name) + " would not come back, because " + instance.file + " is invalid: " + invalid->second;
  }
  return std::nullopt;
}

RebootState begin_drain(RebootState state, const AgentStatus& status, std::string reason, bool on_probation) {
  CONCLAVE_ASSERT(!awaited_before_drain(status));
  if (!state.reason) {
    if (!on_probation) state.passing.clear();
    for (const InstanceStatus& instance : status.instances)
      if (server_is_healthy(instance, status) && std::ranges::count(state.passing, instance.name, &PassingInstance::name) == 0)
        state.passing.push_back({instance.file, instance.name});
  }
  state.had_agent = true;
  state.reason = std::move(reason);
  state.is_claiming = false;
  return state;
}

RebootState end_drain(RebootState state) {
  state.reason.reset();
  state.is_claiming = false;
  return state;
}

RebootState accept_present(RebootState state, const AgentStatus& status) {
  std::erase_if(state.passing, [&status](const PassingInstance& before) {
    const InstanceStatus* const now = successor_of(before, status);
    return now == nullptr || std::ranges::none_of(roles_of(*now, status), &InstanceStatus::has_passed);
  });
  state.had_agent = state.had_agent && status.has_started;
  return state;
}

}  // namespace conclave::discovery
