#include "conclave/locksmith_metrics/group_metrics.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::locksmith::metrics {
namespace {

enum class Urgency : std::uint8_t { own, stops_rollout, in_trouble, on_trial, active, idle };

Urgency urgency_of(const MachineStatus& machine, std::string_view own_machine) {
  if (machine.id == own_machine) return Urgency::own;
  if (machine.has_regressed) return Urgency::stops_rollout;
  if (machine.holds_slot)
    return machine.is_blocked_by({Cause::none, Cause::by_operator}) ? Urgency::active : Urgency::stops_rollout;
  if (machine.outlook == Outlook::stuck || machine.is_failing || (machine.has_daemon && !machine.is_healthy))
    return Urgency::in_trouble;
  if (machine.is_on_trial) return Urgency::on_trial;
  return machine.is_waiting() ? Urgency::active : Urgency::idle;
}

void add_machine(http::MetricsPage& page, const std::string& group, const MachineStatus& machine) {
  const http::Labels labels = {{"group", group}, {"machine", machine.id}, {"host", machine.name()}};
  const auto flag = [&](std::string_view name, std::string_view help, bool value) {
    page.gauge(name, help, value ? 1 : 0, labels);
  };
  const auto info = [&](std::string_view name, std::string_view help, const char* label, const std::string& value) {
    if (value.empty()) return;
    http::Labels more = labels;
    more.emplace_back(label, value);
    page.gauge(name, help, 1, std::move(more));
  };
  info("locksmith_machine_stage", "1, with the stage of the machine's daemon", "stage", machine.stage_name);
  info("locksmith_machine_blocked", "1 while the machine cannot go on, with the cause", "cause", machine.cause_name);
  info("locksmith_machine_awaits_trial", "1 while the machine waits for a trial, with the host that has it", "of", machine.awaited);
  info("locksmith_machine_action", "1 while the machine waits for an action or goes through it", "action", machine.action);
  if (machine.has_daemon) flag("locksmith_machine_reporting", "1 if the machine's daemon is reporting", machine.is_reporting);
  if (machine.is_reporting) flag("locksmith_machine_healthy", "1 if the machine passes its health checks", machine.is_healthy);
  if (machine.has_daemon) {
    flag("locksmith_machine_failing", "1 if a service instance fails its checks, or the machine has regressed", machine.is_failing);
    flag("locksmith_machine_regressed", "1 if the machine began to fail soon after a reboot or an action", machine.has_regressed);
    flag("locksmith_machine_on_trial", "1 if the machine went first in a rollout, and has not passed its trial",
         machine.is_on_trial);
  }
  flag("locksmith_machine_holds_slot", "1 if the machine holds a slot", machine.holds_slot);
  flag("locksmith_machine_overdue", "1 if the machine holds a slot past its deadline", machine.is_overdue);
  flag("locksmith_machine_needs_operator", "1 if the machine is waiting for an operator", machine.needs_operator);
  if (machine.trial_ends != 0)
    page.gauge("locksmith_machine_trial_end_timestamp_seconds", "Time at which the machine's trial ends, if nothing fails",
               static_cast<double>(machine.trial_ends) / 1000, labels);
  if (machine.needed_since != 0)
    page.gauge("locksmith_machine_reboot_needed_since_timestamp_seconds", "Time since which the machine needs a reboot",
               static_cast<double>(machine.needed_since) / 1000, labels);
}

void add_totals(http::MetricsPage& page, const GroupView& view, const std::vector<MachineStatus>& machines, WallMillis now) {
  const auto gauge = [&](std::string_view name, std::string_view help, auto value) {
    page.gauge(name, help, static_cast<double>(value), {{"group", view.name}});
  };
  const auto count = [&](bool MachineStatus::* flag) { return std::ranges::count(machines, true, flag); };
  gauge("locksmith_group_slots", "Slots that the policy allows", effective_slots(view));
  gauge("locksmith_group_holders", "Slots that are taken", view.slots.size());
  gauge("locksmith_group_overdue", "Slots held past the policy's deadline", count(&MachineStatus::is_overdue));
  gauge("locksmith_group_waiters", "Machines in the queue", view.waiters.size());
  gauge("locksmith_group_need_person", "Machines that are waiting for an operator", count(&MachineStatus::needs_operator));
  gauge("locksmith_group_machines", "Machines that the group knows", view.machines.size());
  gauge("locksmith_group_unhealthy", "Machines that count towards the policy's unhealthy_max", unhealthy_machines(view, now));
  gauge("locksmith_group_need_reboot", "Machines that need a reboot", count(&MachineStatus::needs_reboot));
  gauge("locksmith_group_paused", "1 if the group is paused", view.policy.paused);
  gauge("locksmith_group_frozen", "1 if unhealthy or regressed machines keep the group from granting slots", is_frozen(view, now));
  gauge("locksmith_group_policy_invalid", "1 if the group's policy cannot be read", view.broken.has_value());
}

void add_selected(http::MetricsPage& page, const std::string& name, const Result<GroupView>& view,
                  std::optional<std::string_view> own_machine, WallMillis now) {
  page.gauge("locksmith_group_up", "1 if the group could be read", view ? 1 : 0, {{"group", name}});
  if (!view) return;
  CONCLAVE_ASSERT(view->name == name);
  std::vector<MachineStatus> machines = machine_statuses(*view, now);
  add_totals(page, *view, machines, now);
  if (own_machine) machines = select_neighbours(std::move(machines), *own_machine);
  for (const MachineStatus& machine : machines) add_machine(page, name, machine);
}

}  // namespace

void add_up(http::MetricsPage& page, bool is_up) { page.gauge("locksmith_up", "1 if the cluster could be read", is_up ? 1 : 0); }

void add_group(http::MetricsPage& page, const std::string& name, const Result<GroupView>& view, WallMillis now) {
  add_selected(page, name, view, std::nullopt, now);
}

void add_group_for(http::MetricsPage& page, const std::string& name, const Result<GroupView>& view, std::string_view own_machine,
                   WallMillis now) {
  add_selected(page, name, view, own_machine, now);
}

std::vector<MachineStatus> select_neighbours(std::vector<MachineStatus> machines, std::string_view own_machine) {
  CONCLAVE_ASSERT(std::ranges::is_sorted(machines, {}, &MachineStatus::id));
  const auto urgency = [&](const MachineStatus& machine) { return urgency_of(machine, own_machine); };
  std::ranges::rotate(machines,
                      std::ranges::find_if(machines, [&](const MachineStatus& machine) { return machine.id >= own_machine; }));
  std::erase_if(machines, [&](const MachineStatus& machine) { return urgency(machine) == Urgency::idle; });
  std::ranges::stable_sort(machines, {}, urgency);
  const bool has_own = !machines.empty() && machines.front().id == own_machine;
  machines.resize(std::min(machines.size(), neighbours_max + (has_own ? 1 : 0)));
  return machines;
}

}  // namespace conclave::locksmith::metrics
