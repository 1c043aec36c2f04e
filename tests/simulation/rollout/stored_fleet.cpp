#include "rollout/stored_fleet.hpp"

#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/discovery_fleet/roster.hpp"

namespace conclave::sim::rollout {

namespace {

constexpr std::string_view groups_prefix = "/conclave/reboot/";

void set_member(std::set<std::string>& set, const std::string& name, bool is_member) {
  if (is_member)
    set.insert(name);
  else
    set.erase(name);
}

/// The rules about drains concern only reboots, so an operator's maintenance counts as a failure.
recipes::core::ServiceState state_in(const std::string& value) {
  const recipes::core::ServiceRecord record = recipes::core::service_from_json(value).value();
  return discovery::maintenance_in(record).by_operator ? recipes::core::ServiceState::unhealthy : record.state;
}

}  // namespace

void StoredFleet::apply(const test::WatchedEvent& event) {
  const std::string& key = event.key;
  const std::string last_part = key.substr(key.rfind('/') + 1);
  if (const auto name = discovery::instance_name(key)) {
    instances.erase(*name);
    if (!event.deleted) instances[*name] = state_in(event.row.value);
  }
  if (key.starts_with(discovery::claims_prefix)) set_member(claims, last_part, !event.deleted);
  if (!key.starts_with(groups_prefix)) return;
  if (key.find("//") == std::string::npos) {
    const locksmith::Policy policy = locksmith::parse_policy(event.row.value).value();
    set_member(paused, last_part, policy.paused);
    set_member(strict, last_part, policy.unhealthy_max == locksmith::Amount{});
  }
  if (key.find("//wish/") != std::string::npos) set_member(requested, last_part, !event.deleted);
  if (key.find("//alive/") != std::string::npos)
    details[last_part] = event.deleted ? "" : locksmith::presence_from_json(event.row.value).detail;
  if (key.find("//slot/") == std::string::npos) return;
  if (event.previous) slot_holders.erase(locksmith::claim_from_json(event.previous->value).machine);
  if (!event.deleted) slot_holders.insert(locksmith::claim_from_json(event.row.value).machine);
}

bool StoredFleet::has_state(const discovery::InstanceName& name, recipes::core::ServiceState state) const {
  const auto found = instances.find(name);
  return found != instances.end() && found->second == state;
}

std::size_t StoredFleet::serving_beside(const discovery::InstanceName& name) const {
  std::set<std::string> hosts;
  for (const auto& [other, state] : instances)
    if (state == recipes::core::ServiceState::up && other.service == name.service) hosts.insert(host_of(other));
  hosts.erase(host_of(name));
  return hosts.size();
}

bool StoredFleet::shows_drain(const MachineState& machine) const {
  const auto is_draining = [&](const Instance& instance) {
    return has_state(machine.name_of(instance), recipes::core::ServiceState::draining);
  };
  return claims.contains(machine.name) || std::ranges::any_of(machine.instances, is_draining);
}

}  // namespace conclave::sim::rollout
