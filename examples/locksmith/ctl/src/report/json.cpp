#include "report/json.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/base/assert.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::locksmith::report {
namespace {

Json or_null(const std::string& text) { return text.empty() ? Json(nullptr) : Json(text); }
/// Zero: not known.
Json time_or_null(WallMillis millis) {
  const auto text = millis == 0 ? std::nullopt : rfc3339(millis);
  return text ? Json(*text) : Json(nullptr);
}
Json seconds_or_null(WallMillis since, WallMillis now) {
  return since == 0 ? Json(nullptr) : Json(std::max<WallMillis>(0, now - since) / 1000);
}

Json waiter_json(const WaiterView& waiter, std::uint64_t turn, const std::string& awaited, const Viewer& viewer) {
  const Claim& claim = waiter.claim;
  return {{"turn", turn},
          {"machine", claim.machine},
          {"host", or_null(claim.host)},
          {"reason", or_null(claim.reason)},
          {"by", or_null(claim.by)},
          {"since", time_or_null(claim.at)},
          {"age_seconds", seconds_or_null(claim.at, viewer.now)},
          {"needed_since", time_or_null(waiting_since(claim))},
          {"awaits_trial_of", or_null(awaited)},
          {"priority", claim.priority},
          {"own", claim.machine == viewer.machine}};
}

Json trials_json(const std::vector<MachineStatus>& machines) {
  Json trials = Json::array();
  for (const MachineStatus& machine : machines)
    if (machine.is_on_trial)
      trials.push_back({{"machine", machine.id}, {"host", or_null(machine.host)}, {"ends", time_or_null(machine.trial_ends)}});
  return trials;
}

Json repair_json(Repair repair) {
  switch (repair) {
    case Repair::none: break;
    case Repair::queued: return "queued";
    case Repair::under_way: return "under-way";
    case Repair::verifying: return "verifying";
  }
  return nullptr;
}

Json window_json(const Policy& policy, const Viewer& viewer) {
  if (policy.windows.empty()) return nullptr;
  return {{"open", is_open(policy.windows, viewer.zone, viewer.now)},
          {"changes", time_or_null(window_changes(policy, viewer).value_or(0))}};
}

}  // namespace

Json json_of(const Policy& policy) { return parse_json<Json>(to_json(policy)); }

Json json_of(const SlotView& slot, const GroupView& group, const Viewer& viewer) {
  const Claim& claim = slot.claim;
  const bool late = is_overdue(slot, viewer.now);
  return {{"machine", claim.machine},
          {"host", or_null(claim.host)},
          {"reason", or_null(claim.reason)},
          {"by", or_null(claim.by)},
          {"boot", or_null(claim.boot)},
          {"state", or_null(state_text(group, claim.machine))},
          {"hold", !hold_of(group, slot).empty()},
          {"since", time_or_null(claim.at)},
          {"age_seconds", seconds_or_null(claim.at, viewer.now)},
          {"deadline", time_or_null(claim.deadline)},
          {"overdue", late},
          {"overdue_seconds", late ? seconds_or_null(claim.deadline, viewer.now) : Json(0)},
          {"slot", slot.number},
          {"token", slot.token.value()},
          {"own", claim.machine == viewer.machine}};
}

Json json_of(const GroupView& group, const Viewer& viewer) {
  Json holders = Json::array();
  for (const SlotView& one : group.slots) holders.push_back(json_of(one, group, viewer));
  Json queue = Json::array();
  const std::vector<MachineStatus> machines = machine_statuses(group, viewer.now);
  std::map<std::string, std::string> awaited = awaited_trials(machines);
  for (const WaiterView& one : queue_order(group))
    queue.push_back(waiter_json(one, queue.size() + 1, awaited[one.claim.machine], viewer));
  return {{"group", group.name},
          {"exists", group.policy_revision.value() != 0},
          {"revision", group.revision.value()},
          {"available", available(group)},
          {"max", effective_slots(group)},
          {"held", group.slots.size()},
          {"over_committed", over_committed(group)},
          {"overdue", overdue(group, viewer.now)},
          {"machines", group.machines.size()},
          {"unhealthy", unhealthy_machines(group, viewer.now)},
          {"need_person", machines_that_need_a_person(group)},
          {"state", std::string(name_of(state_of(group, viewer.now)))},
          {"state_text", explain(group, viewer.now)},
          {"window", window_json(group.policy, viewer)},
          {"policy", json_of(group.policy)},
          {"trials", trials_json(machines)},
          {"holders", std::move(holders)},
          {"queue", std::move(queue)}};
}

Json json_of(const Entry& entry) {
  return {{"at", time_or_null(entry.at)},      {"event", std::string(name_of(entry.deed))},
          {"machine", or_null(entry.machine)}, {"host", or_null(entry.host)},
          {"by", or_null(entry.by)},           {"detail", or_null(entry.detail)}};
}

Json json_of(const MachineStatus& status, const GroupView& group, const Viewer& viewer) {
  const MachineView* const known = machine_of(group, status.id);
  CONCLAVE_ASSERT(known != nullptr);
  const MachineView& machine = *known;
  const Presence presence = machine.presence.value_or(Presence{});
  const auto wish =
      std::find_if(group.wishes.begin(), group.wishes.end(), [&](const auto& one) { return one.machine == machine.id; });
  return {{"machine", machine.id},
          {"host", or_null(status.host)},
          {"present", machine.presence.has_value()},
          {"daemon", machine.has_daemon},
          {"state", state_text(group, machine.id)},
          {"since", time_or_null(presence.since)},
          {"healthy", machine.presence ? Json(presence.healthy) : Json(nullptr)},
          {"failing", or_null(status.present_failure())},
          {"suspect", or_null(status.suspect)},
          {"regressed", status.has_regressed},
          {"repair", repair_json(status.repair)},
          {"needs_person", presence.needs_person},
          {"boot", or_null(presence.boot)},
          {"detail", or_null(status.detail)},
          {"reboot_needed", status.needs_reboot},
          {"needed_since", time_or_null(status.needed_since)},
          {"blocked_by", or_null(status.cause_name)},
          {"awaits_trial_of", or_null(status.awaited)},
          {"on_trial", status.is_on_trial},
          {"trial_ends", time_or_null(status.trial_ends)},
          {"action", or_null(status.action)},
          {"reboot_wished", wish != group.wishes.end()},
          {"reboot_reason", wish != group.wishes.end() ? or_null(wish->wish.reason) : Json(nullptr)},
          {"lost_slot", machine.was_auto_released},
          {"own", machine.id == viewer.machine}};
}

std::string document(const Json& body) {
  Json json{{"schema", json_schema}};
  json.update(body);
  return json.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n";
}

}  // namespace conclave::locksmith::report
