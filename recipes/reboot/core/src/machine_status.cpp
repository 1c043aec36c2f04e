#include "conclave/locksmith_core/machine_status.hpp"

#include <algorithm>
#include <initializer_list>
#include <map>

#include "conclave/base/assert.hpp"

namespace conclave::locksmith {
namespace {

bool stage_is_one_of(const MachineStatus& machine, std::initializer_list<std::string_view> stages) {
  return std::find(stages.begin(), stages.end(), machine.stage) != stages.end();
}

/// Keeps the earliest time that any record gives.
void mark_reboot_needed(MachineStatus& machine, WallMillis since) {
  machine.needs_reboot = true;
  if (since > 0 && (machine.needed_since == 0 || since < machine.needed_since)) machine.needed_since = since;
}

MachineStatus status_of_known(const GroupView& view, const MachineView& known) {
  MachineStatus machine;
  if (const auto failure = failure_of(view, known)) {
    machine.is_failing = true;
    machine.has_regressed = failure->regressed;
    machine.failure = failure->detail;
  }
  machine.host = known.host;
  machine.has_daemon = known.has_daemon;
  if (known.has_daemon) machine.stage = "away";
  if (!known.presence) return machine;
  const Presence& presence = *known.presence;
  if (!presence.host.empty()) machine.host = presence.host;  // the known host is that of the first registration
  machine.stage = presence.state;
  machine.is_reporting = true;
  machine.is_healthy = presence.healthy;
  machine.needs_operator = presence.needs_person;
  machine.blocked_by = presence.blocked_by;
  machine.detail = presence.detail;
  if (presence.needed_since != 0)
    mark_reboot_needed(machine, presence.needed_since);
  else if (stage_is_one_of(machine, {"waiting", "queueing", "admitting", "draining", "warning", "confirming", "rebooting"}))
    mark_reboot_needed(machine, presence.since);
  return machine;
}

std::string cause_in_queue(GroupState state) {
  if (state == GroupState::paused || state == GroupState::frozen) return std::string(name_of(state));
  return state == GroupState::broken ? "policy" : "queue";
}

std::string cause_of(const MachineStatus& machine, GroupState state) {
  // A daemon far back in the queue is not woken by every change, so the group's state is newer than its report.
  const std::string& reported = machine.blocked_by;
  if (machine.stage == "queueing" && (reported == "queue" || reported == "paused" || reported == "frozen"))
    return cause_in_queue(state);
  if (!reported.empty()) return reported;
  if (machine.holds_slot && machine.stage == "checking" && !machine.is_healthy) return "health";
  if (machine.is_overdue) return machine.stage == "away" ? "away" : "overdue";
  if (machine.is_waiting() && (machine.is_queued || machine.stage == "queueing")) return cause_in_queue(state);
  if (machine.is_waiting() && !machine.is_reporting) return "away";
  return machine.needs_operator || machine.stage == "waiting" ? "unknown" : "";
}

}  // namespace

std::vector<MachineStatus> machine_statuses(const GroupView& view, WallMillis now) {
  std::map<std::string, MachineStatus> machines;
  for (const MachineView& known : view.machines) machines[known.id] = status_of_known(view, known);
  const auto claimant = [&](const Claim& claim) -> MachineStatus& {
    // The recipe's queue entries name only a host.
    MachineStatus& machine = machines[claim.machine.empty() ? claim.host : claim.machine];
    if (machine.host.empty()) machine.host = claim.host;
    return machine;
  };
  for (const SlotView& slot : view.slots) {
    MachineStatus& machine = claimant(slot.claim);
    machine.holds_slot = true;
    machine.is_overdue = is_overdue(slot, now);
  }
  for (const WaiterView& waiter : view.waiters) {
    MachineStatus& machine = claimant(waiter.claim);
    machine.is_queued = true;
    mark_reboot_needed(machine, waiter.claim.at);
  }
  for (const WishView& wish : view.wishes) mark_reboot_needed(machines[wish.machine], wish.wish.at);

  std::map<std::pair<bool, std::string>, GroupState> states;  // the same for all machines of one kind
  std::vector<MachineStatus> statuses;
  for (auto& [id, machine] : machines) {
    machine.id = id;
    const std::pair kind(machine.is_failing, machine.has_regressed ? id : std::string());
    if (!states.contains(kind)) states[kind] = state_of(view, now, id);
    machine.blocked_by = cause_of(machine, states[kind]);
    CONCLAVE_ASSERT(!machine.blocked_by.empty() || !(machine.is_overdue || machine.needs_operator));
    statuses.push_back(std::move(machine));
  }
  return statuses;
}

bool is_past_pausing(const MachineStatus& machine) {
  // In `confirming` the last check may have passed already. A daemon with the strategy `reboot` gets there without a slot.
  if (stage_is_one_of(machine, {"confirming", "rebooting"})) return true;
  return machine.holds_slot && !stage_is_one_of(machine, {"queueing", "admitting", "draining", "warning", "undoing", "returning"});
}

bool undoes_drain_on_pause(const MachineStatus& machine) { return stage_is_one_of(machine, {"draining", "warning", "undoing"}); }

Result<bool> needs_acceptance(const MachineStatus& machine) {
  const auto refuse = [&](const std::string& why) { return fail(Errc::invalid_argument, machine.name() + " " + why); };
  const std::string evict = "free its slot with `locksmithctl evict " + machine.name() + " --force`";
  if (machine.holds_slot && !machine.is_reporting) return refuse("is not reporting and may still be rebooting; first " + evict);
  const bool is_back = stage_is_one_of(machine, {"checking", "restoring", "verifying"});
  if (machine.holds_slot && (machine.blocked_by == "undrain" || (is_back && machine.blocked_by == "cluster")))
    return refuse("is not held up by a health check (" + machine.detail + "); repair that, or " + evict);
  if (stage_is_one_of(machine, {"draining", "warning", "confirming", "rebooting", "undoing"}))
    return refuse("is drained for a reboot; try again when it is back");
  return machine.has_regressed || (is_back && machine.blocked_by == "health");
}

Result<std::string> resolve_machine(const GroupView& view, std::string_view name) {
  std::vector<std::string> ids;
  std::string list;
  bool has_request = false;
  for (const MachineStatus& machine : machine_statuses(view, 0)) {
    // A request that was made under a host name must not hide the machine of that name.
    const bool exists = machine.holds_slot || machine.is_queued || machine_of(view, machine.id) != nullptr;
    if (machine.id == name && exists) return machine.id;
    has_request = has_request || machine.id == name;
    if (machine.host != name) continue;
    ids.push_back(machine.id);
    list += (list.empty() ? "" : ", ") + machine.id + (machine.stage == "away" ? " (not reporting)" : "");
  }
  if (ids.size() == 1) return ids.front();
  if (ids.empty() && has_request) return std::string(name);
  if (ids.empty())
    return fail(Errc::key_not_found, "group " + view.name + " has no machine with the id or host name '" + std::string(name) + "'");
  return fail(Errc::invalid_argument,
              "several machines have the host name '" + std::string(name) + "'; use one of their ids: " + list);
}

bool is_in_use(const GroupView& view) {
  return !view.policy_revision.is_zero() || !view.machines.empty() || !view.slots.empty() || !view.wishes.empty();
}

}  // namespace conclave::locksmith
