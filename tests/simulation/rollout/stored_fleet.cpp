#include "rollout/stored_fleet.hpp"

#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/discovery_fleet/roster.hpp"
#include "rollout/time_limits.hpp"

namespace conclave::sim::rollout {

namespace {

constexpr std::string_view groups_prefix = "/conclave/reboot/";
constexpr std::string_view runs_prefix = "/conclave/action/";

void set_member(std::set<std::string>& set, const std::string& name, bool is_member) {
  if (is_member)
    set.insert(name);
  else
    set.erase(name);
}

/// The rules about drains concern only rollouts, so an operator's maintenance counts as a failure.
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
  if (key.starts_with(runs_prefix)) {
    const locksmith::Run& run = runs[last_part] = locksmith::run_from_json(event.row.value).value();
    if (run.ignores_windows) urgent_runs.insert(run.action.run);
  }
  if (!key.starts_with(groups_prefix)) return;
  if (key.find("//") == std::string::npos) {
    const locksmith::Policy& policy = policies[last_part] = locksmith::parse_policy(event.row.value).value();
    set_member(paused, last_part, policy.paused);
    set_member(strict, last_part, policy.unhealthy_max == locksmith::Amount{});
  }
  if (key.contains("//wish/")) {
    set_member(requested, last_part, !event.deleted);
    set_member(requested_now, last_part, !event.deleted && locksmith::wish_from_json(event.row.value).ignores_windows);
  }
  if (key.ends_with("//failed-run"))
    failures[key.substr(groups_prefix.size(), key.find("//") - groups_prefix.size())] =
        locksmith::decode_run_failure(event.row.value);
  if (key.contains("//result/")) results[last_part] = locksmith::run_result_from_json(event.row.value);
  if (key.find("//alive/") != std::string::npos)
    details[last_part] = event.deleted ? "" : locksmith::presence_from_json(event.row.value).detail;
  if (key.find("//slot/") == std::string::npos) return;
  if (event.previous) {
    const std::string machine = locksmith::claim_from_json(event.previous->value).machine;
    slot_holders.erase(machine);
    locked.erase(machine);
  }
  if (event.deleted) return;
  const locksmith::Claim claim = locksmith::claim_from_json(event.row.value);
  slot_holders.insert(claim.machine);
  if (claim.by_hand) locked[claim.machine] = claim.boot;
}

bool StoredFleet::is_held(const MachineState& machine) const {
  const auto found = locked.find(machine.name);
  return found != locked.end() && found->second == machine.boot_id();
}

bool StoredFleet::is_window_closed(const std::string& group, Instant now) const {
  const auto found = policies.find(group);
  if (found == policies.end() || found->second.windows.empty()) return false;
  const locksmith::Window& window = found->second.windows.front();
  return window.start_minute != 0 || now.time_since_epoch() >= window.length;
}

Duration StoredFleet::trial_of(const std::string& group) const {
  const auto found = policies.find(group);
  return found == policies.end() ? default_trial : found->second.trial;
}

bool StoredFleet::is_open(const std::string& group, locksmith::RunId run) const {
  const auto latest = runs.find(group);
  const auto failure = failures.find(group);
  return latest != runs.end() && latest->second.action.run == run && latest->second.cancelled_by.empty() &&
         (failure == failures.end() || failure->second.run < run);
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
