#include "conclave/discovery_core/reboot_step.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* agent_not_started = "the discovery agent has not reached the cluster yet";

std::string instance_title(const InstanceName& name) { return "instance " + name.id + " of " + name.service; }

/// Follows an instance whose file was renamed, and a file whose instance was renamed.
const InstanceStatus* successor_of(const PassingInstance& before, const AgentStatus& status) {
  auto found = std::ranges::find(status.instances, before.name, &InstanceStatus::name);
  if (found == status.instances.end()) found = std::ranges::find(status.instances, before.file, &InstanceStatus::file);
  return found == status.instances.end() ? nullptr : &*found;
}

std::optional<std::string> awaited_for_instance(const PassingInstance& before, const AgentStatus& status) {
  const InstanceStatus* const now = successor_of(before, status);
  if (now == nullptr) {
    const auto invalid = status.invalid_files.find(before.file);
    if (invalid == status.invalid_files.end()) return std::nullopt;
    return instance_title(before.name) + " is missing, because " + before.file + " is invalid: " + invalid->second;
  }
  if (!now->has_passed)
    return instance_title(now->name) + " passed its checks before the reboot, but " +
           (now->failing.empty() ? "has not passed them since" : "fails now: " + now->failing);
  if (!now->is_published) return instance_title(now->name) + " is not registered yet";
  return std::nullopt;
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

std::optional<std::string> awaited_for_health(const RebootState& state, const AgentStatus& status) {
  if (state.passing.empty()) return std::nullopt;
  if (!status.has_started) return agent_not_started;
  if (status.drains_for_reboot) return "the instances are still drained for the reboot";
  for (const PassingInstance& before : state.passing)
    if (auto awaited = awaited_for_instance(before, status)) return awaited;
  return std::nullopt;
}

std::optional<std::string> failing_instance(const AgentStatus& status) {
  for (const InstanceStatus& instance : status.instances)
    if (instance.is_healthy == false && !instance.is_drained_by_operator)
      return instance_title(instance.name) + " fails its checks: " + instance.failing;
  return std::nullopt;
}

std::optional<std::string> lost_by_reboot(const AgentStatus& status) {
  for (const InstanceStatus& instance : status.instances) {
    const auto invalid = status.invalid_files.find(instance.file);
    if (instance.is_healthy == true && invalid != status.invalid_files.end())
      return instance_title(instance.name) + " would not come back, because " + instance.file + " is invalid: " + invalid->second;
  }
  return std::nullopt;
}

RebootState begin_drain(RebootState state, const AgentStatus& status, std::string reason) {
  CONCLAVE_ASSERT(!awaited_before_drain(status));
  if (!state.reason) {
    state.passing.clear();
    for (const InstanceStatus& instance : status.instances)
      if (instance.is_healthy == true) state.passing.push_back({instance.file, instance.name});
  }
  state.reason = std::move(reason);
  state.is_claiming = false;
  return state;
}

}  // namespace conclave::discovery
