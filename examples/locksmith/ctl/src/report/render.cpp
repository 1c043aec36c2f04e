#include "report/render.hpp"

#include <algorithm>
#include <map>

#include "conclave/command_line/text.hpp"
#include "report/diagnosis.hpp"

namespace conclave::locksmith::report {
namespace {

constexpr std::size_t boot_shown = 8;
constexpr std::size_t id_width_min = 12;
constexpr std::size_t text_width_min = 8;

std::string line(std::string_view name, const std::string& value, Tone tone, const Look& look) {
  constexpr std::size_t width = 11;  // "Available: "
  std::string label(name);
  label += ':';
  const std::size_t fill = width - std::min(width, label.size());
  return toned(std::move(label), Tone::faint, look) + std::string(fill, ' ') + toned(clean(value, look.unicode), tone, look) + "\n";
}

std::string slots_text(const GroupView& group) {
  const std::string number = std::to_string(effective_slots(group));
  if (group.policy.slots.kind == Amount::Kind::absolute) return number;
  return number + " (" + amount_text(group.policy.slots) + " of " + count_text(present_machines(group), "machine") + ")";
}

std::string window_text(const Policy& policy, const Viewer& viewer, bool open) {
  const auto changes = window_changes(policy, viewer);
  std::string text = open ? "open, " : "closed, ";
  if (!changes) return text + (open ? "does not close" : "does not open") + " in the next few days";
  return text + (open ? "closes in " : "opens in ") + span_text(*changes - viewer.now) + " (" + time_text(*changes) + ")";
}

Cell or_dash(const std::string& text, Tone tone = Tone::plain) { return text.empty() ? Cell("-", Tone::faint) : Cell(text, tone); }
Cell machine_cell(const std::string& machine, const Viewer& viewer) {
  return or_dash(machine, machine == viewer.machine ? Tone::strong : Tone::plain);
}
Cell age_cell(WallMillis since, WallMillis now) { return since == 0 ? or_dash({}) : Cell(span_text(now - since)); }

Cell due_cell(const SlotView& slot, WallMillis now) {
  if (slot.claim.deadline == 0) return or_dash({});
  if (is_overdue(slot, now)) return {"OVERDUE " + span_text(now - slot.claim.deadline), Tone::bad};
  return {"in " + span_text(slot.claim.deadline - now)};
}

std::string holders_text(const GroupView& group, const Viewer& viewer, const Look& look) {
  if (group.slots.empty()) return "No machine holds a slot.\n";
  const std::vector<Column> columns = {
      {"MACHINE ID", 0, id_width_min}, {"HOST", 2, text_width_min}, {"STATE", 5}, {"DUE", 1}, {"AGE", 3}, {"SINCE", 6}, {"BOOT", 7},
      {"REASON", 4, text_width_min}};
  std::vector<std::vector<Cell>> rows;
  for (const SlotView& slot : group.slots) {
    const Claim& claim = slot.claim;
    const std::string state = hold_of(group, slot).empty() ? state_text(group, claim.machine) : "locked";
    rows.push_back({machine_cell(claim.machine, viewer), or_dash(claim.host),
                    or_dash(state, state == "away" ? Tone::warning : Tone::plain), due_cell(slot, viewer.now),
                    age_cell(claim.at, viewer.now), or_dash(claim.at == 0 ? "" : time_text(claim.at)),
                    or_dash(claim.boot.substr(0, boot_shown)), or_dash(claim.reason)});
  }
  return table(columns, rows, look);
}

std::string queue_text(const GroupView& group, const std::vector<MachineStatus>& machines, const Viewer& viewer, const Look& look) {
  const std::map<std::string, std::string> trials = awaited_trials(machines);
  const std::vector<WaiterView> queue = queue_order(group);
  const bool priorities = std::any_of(queue.begin(), queue.end(), [](const WaiterView& one) { return one.claim.priority != 0; });
  std::vector<Column> columns = {
      {"TURN", 1, 0, true}, {"MACHINE ID", 0, id_width_min}, {"HOST", 2, text_width_min}, {"WAITING", 1}};
  if (priorities) columns.push_back({"PRIORITY", 3, 0, true});
  if (!trials.empty()) columns.push_back({"BLOCKED BY", 2, text_width_min});
  columns.push_back({"REASON", 4, text_width_min});
  std::vector<std::vector<Cell>> rows;
  for (const WaiterView& one : queue) {
    std::vector<Cell> row = {std::to_string(rows.size() + 1), machine_cell(one.claim.machine, viewer), or_dash(one.claim.host),
                             age_cell(waiting_since(one.claim), viewer.now)};
    if (priorities) row.emplace_back(std::to_string(one.claim.priority));
    if (const auto trial = trials.find(one.claim.machine); !trials.empty())
      row.push_back(or_dash(trial == trials.end() ? "" : "trial of " + trial->second));
    row.push_back(or_dash(one.claim.reason));
    rows.push_back(std::move(row));
  }
  return table(columns, rows, look);
}

std::string needed_title(const std::vector<MachineStatus>& machines) {
  const auto has_action = [](const MachineStatus& machine) { return !machine.action.empty(); };
  return std::ranges::any_of(machines, has_action) ? "REBOOT OR ACTION" : "REBOOT";
}

Cell needed_cell(const MachineStatus& machine, WallMillis now) {
  if (!machine.action.empty()) return {machine.action + (machine.needs_reboot ? ", reboot" : ""), Tone::warning};
  if (!machine.needs_reboot) return or_dash({});
  return {machine.needed_since == 0 ? "needed" : "needed " + span_text(now - machine.needed_since), Tone::warning};
}

Cell blocked_cell(const MachineStatus& machine) { return or_dash(machine.cause_name, machine.needs_operator ? Tone::bad : Tone::warning); }

/// What a machine that is being repaired is doing.
std::string repair_text(const MachineStatus& machine) {
  if (machine.repair == Repair::verifying) return "verifying";
  if (machine.repair == Repair::queued) return machine.reverts ? "waiting to revert" : "waiting for its fix";
  if (machine.action.empty()) return "rebooting with a fix";
  return machine.reverts ? "reverting" : "applying a fix";
}

std::string trial_text(const MachineStatus& machine, WallMillis now) {
  if (machine.trial_ends == 0) return "begins once its checks pass";
  if (machine.trial_ends <= now) return "ends once its checks pass";
  return "ends in " + span_text(machine.trial_ends - now) + " (" + time_text(machine.trial_ends) + ")";
}

Cell health_cell(const MachineStatus& machine) {
  if (machine.repair != Repair::none) return {repair_text(machine), Tone::warning};
  if (machine.is_failing) return {machine.has_regressed ? "regressed" : "failing", Tone::bad};
  if (!machine.is_reporting) return or_dash({});
  return machine.is_healthy ? Cell("ok", Tone::good) : Cell("unhealthy", Tone::bad);
}

/// What the machine waits for and what fails on it, unless the diagnosis says so.
std::string detail_text(const MachineStatus& machine, const Diagnosis& diagnosis, WallMillis now) {
  if (diagnosis.explained.contains(machine.id)) {
    // The reboot for a fix can have an obstacle of its own.
    const bool has_more = machine.has_regressed && (machine.needs_reboot || machine.needs_action) && !machine.detail.empty();
    return has_more ? machine.detail : "see below";
  }
  std::string failure = machine.suspect.empty() ? machine.present_failure() : "not yet a regression: " + machine.suspect;
  if (machine.is_blocked_by({Cause::frozen})) return failure;
  std::string text = machine.awaited.empty() ? machine.detail : "waiting for the trial of " + machine.awaited;
  const auto add = [&](const std::string& more) { text += (text.empty() ? "" : "; ") + more; };
  if (machine.is_on_trial && !machine.is_in_progress()) add("its trial " + trial_text(machine, now));
  if (!text.contains(failure)) add(failure);
  return text;
}

/// The queue, and then the machines that need a reboot and cannot queue yet, such as those whose window is closed.
std::string waiting_text(const GroupView& group, const Diagnosis& diagnosis, const Viewer& viewer, const Look& look) {
  constexpr std::size_t rows_max = 20;
  std::vector<MachineStatus> machines = machine_statuses(group, viewer.now);
  const std::string queue = group.waiters.empty() ? "" : queue_text(group, machines, viewer, look);
  std::erase_if(machines, [](const MachineStatus& machine) { return !machine.is_waiting() || machine.is_queued; });
  if (machines.empty()) return queue.empty() ? "No machine is waiting.\n" : queue;
  std::ranges::stable_partition(machines, &MachineStatus::needs_operator);
  std::vector<std::vector<Cell>> rows;
  for (const MachineStatus& machine : machines)
    if (rows.size() < rows_max)
      rows.push_back({machine_cell(machine.id, viewer), or_dash(machine.host), needed_cell(machine, viewer.now), blocked_cell(machine),
                      or_dash(detail_text(machine, diagnosis, viewer.now))});
  // The first title is not "MACHINE ID": scripts for locksmith 0.6 take what is listed under that for the holders.
  const std::vector<Column> columns = {{"NOT QUEUED", 0, id_width_min},
                                       {"HOST", 1, text_width_min},
                                       {needed_title(machines), 2},
                                       {"BLOCKED BY", 0},
                                       {"DETAIL", 3, text_width_min}};
  const std::size_t more = machines.size() - rows.size();
  return queue + (queue.empty() ? "" : "\n") + table(columns, rows, look) +
         (more == 0 ? "" : "and " + std::to_string(more) + " more; see locksmithctl machines\n");
}

std::string warnings_text(const GroupView& group, const Diagnosis& diagnosis, const Viewer& viewer, const Look& look) {
  std::string out;
  if (over_committed(group) > 0)
    out += line("Warning", "over-committed by " + std::to_string(over_committed(group)), Tone::bad, look);
  const std::vector<MachineStatus> machines = machine_statuses(group, viewer.now);
  std::vector<std::string> failing;
  for (const MachineStatus& machine : machines)
    if (machine.is_failing && !machine.has_regressed) failing.push_back(machine.name());
  if (!failing.empty() && diagnosis.findings.empty())
    out += line("Warning", "a service fails on " + names_text(failing) + "; see locksmithctl machines", Tone::warning, look);
  for (const MachineStatus& machine : machines) {
    if (machine.repair != Repair::none) out += line("Repair", machine.name() + " is " + repair_text(machine), Tone::warning, look);
    if (machine.is_on_trial) out += line("Trial", machine.name() + ", " + trial_text(machine, viewer.now), Tone::plain, look);
    if (!machine.holds_slot || machine.detail.empty()) continue;
    if (machine.is_held && machine.is_blocked_by({Cause::by_operator}))
      out += line("Hold", machine.name() + " is " + machine.detail, Tone::plain, look);
    else if (machine.is_blocked() && !diagnosis.explained.contains(machine.id))
      out += line("Warning", machine.name() + " is blocked by " + machine.cause_name + ": " + machine.detail, Tone::warning, look);
    else if (machine.stage == Stage::draining)
      out += line("Draining", machine.name() + ": " + machine.detail, Tone::plain, look);
    else if (machine.stage == Stage::acting)
      out += line("Acting", machine.name() + ": " + machine.detail, Tone::plain, look);
  }
  return out;
}

std::string summary_text(const GroupView& group, const Diagnosis& diagnosis, const Viewer& viewer, const Look& look) {
  const bool windows = !group.policy.windows.empty();
  const bool open = is_open(group.policy.windows, viewer.zone, viewer.now);
  const GroupState state = state_of(group, viewer.now);
  std::string out = line("Group", group.name + (is_in_use(group) ? "" : " (not used yet)"), Tone::strong, look);
  out += line("Available", std::to_string(available(group)), available(group) == 0 ? Tone::warning : Tone::good, look);
  out += line("Max", slots_text(group), Tone::plain, look);
  out += warnings_text(group, diagnosis, viewer, look);
  if (windows) out += line("Window", window_text(group.policy, viewer, open), open ? Tone::good : Tone::warning, look);
  if (state == GroupState::frozen || state == GroupState::broken)
    out += line("State", std::string(name_of(state)), diagnosis.problems.empty() ? Tone::warning : Tone::bad, look);
  else if (state != GroupState::open && state != GroupState::full)
    out += line("State", explain(group, viewer.now), state == GroupState::resting ? Tone::plain : Tone::bad, look);
  return out;
}

std::string state_of_group(const GroupView& group, const OffsetAt& zone, WallMillis now) {
  std::string text(name_of(state_of(group, now)));
  if (over_committed(group) > 0) text += ", over-committed by " + std::to_string(over_committed(group));
  if (!is_open(group.policy.windows, zone, now)) text += ", window closed";
  return text;
}

}  // namespace

std::vector<std::string> problems_of(const GroupView& group, WallMillis now) { return diagnose(group, now).problems; }

std::map<std::string, std::string> awaited_trials(const std::vector<MachineStatus>& machines) {
  std::map<std::string, std::string> trials;
  for (const MachineStatus& machine : machines)
    if (!machine.awaited.empty()) trials.emplace(machine.id, machine.awaited);
  return trials;
}

WallMillis waiting_since(const Claim& claim) {
  // A daemon that has no time for its need gives 1.
  return claim.needed_since > 1 ? claim.needed_since : claim.at;
}

std::uint64_t available(const GroupView& group) {
  const std::uint64_t slots = effective_slots(group);
  return slots > group.slots.size() ? slots - group.slots.size() : 0;
}

std::uint64_t overdue(const GroupView& group, WallMillis now) {
  return static_cast<std::uint64_t>(
      std::count_if(group.slots.begin(), group.slots.end(), [&](const SlotView& slot) { return is_overdue(slot, now); }));
}

std::string state_text(const GroupView& group, std::string_view machine) {
  const MachineView* const row = machine_of(group, machine);
  if (row == nullptr || !row->has_daemon) return {};
  return row->presence ? row->presence->state : "away";
}

std::optional<WallMillis> window_changes(const Policy& policy, const Viewer& viewer) {
  if (policy.windows.empty()) return std::nullopt;
  if (is_open(policy.windows, viewer.zone, viewer.now)) return closing(policy.windows, viewer.zone, viewer.now);
  return next_opening(policy.windows, viewer.zone, viewer.now);
}

std::string status_text(const GroupView& group, const Viewer& viewer, const Look& look) {
  const Diagnosis diagnosis = diagnose(group, viewer.now);
  return summary_text(group, diagnosis, viewer, look) + "\n" + holders_text(group, viewer, look) + "\n" +
         waiting_text(group, diagnosis, viewer, look) + diagnosis_text(diagnosis, look);
}

std::string groups_text(const std::vector<ZonedGroup>& groups, WallMillis now, const Look& look) {
  if (groups.empty()) return "There are no groups yet.\n";
  const std::vector<Column> columns = {{"GROUP", 0, id_width_min}, {"AVAILABLE", 1, 0, true},   {"MAX", 0, 0, true},
                                       {"HELD", 0, 0, true},       {"WAITING", 2, 0, true},     {"OVERDUE", 1, 0, true},
                                       {"MACHINES", 3, 0, true},   {"STATE", 4, text_width_min}};
  std::vector<std::vector<Cell>> rows;
  for (const auto& [group, zone] : groups) {
    const std::uint64_t late = overdue(group, now);
    const std::string state = state_of_group(group, zone, now);
    rows.push_back({Cell(group.name, Tone::strong), std::to_string(available(group)), std::to_string(effective_slots(group)),
                    std::to_string(group.slots.size()), std::to_string(group.waiters.size()),
                    Cell(std::to_string(late), late > 0 ? Tone::bad : Tone::plain), std::to_string(group.machines.size()),
                    Cell(state, state == "open" ? Tone::good : Tone::warning)});
  }
  return table(columns, rows, look);
}

std::string machines_text(const GroupView& group, const Viewer& viewer, const Look& look) {
  if (group.machines.empty() && group.wishes.empty()) return "No machine is known in this group.\n";
  const std::vector<MachineStatus> machines = machine_statuses(group, viewer.now);
  const std::vector<Column> columns = {{"MACHINE ID", 0, id_width_min},
                                       {"HOST", 1, text_width_min},
                                       {"STATE", 0},
                                       {"FOR", 3},
                                       {"HEALTH", 1},
                                       {needed_title(machines), 2},
                                       {"BLOCKED BY", 2},
                                       {"BOOT", 5},
                                       {"DETAIL", 4, text_width_min}};
  std::vector<std::vector<Cell>> rows;
  const Diagnosis diagnosis = diagnose(group, viewer.now);
  for (const MachineStatus& machine : machines) {
    const MachineView* const known = machine_of(group, machine.id);
    const auto wish = std::ranges::find(group.wishes, machine.id, &WishView::machine);
    if (known == nullptr && wish == group.wishes.end()) continue;
    const Presence presence = known == nullptr ? Presence{} : known->presence.value_or(Presence{});
    const Cell health = health_cell(machine);
    const Cell state = known == nullptr         ? Cell("not known", Tone::warning)
                       : !machine.has_daemon    ? Cell("FleetLock")
                       : !machine.is_reporting  ? Cell("away", Tone::warning)
                       : machine.needs_operator ? Cell("needs an operator", Tone::bad)
                                                : or_dash(machine.stage_name);
    const Cell detail = known == nullptr           ? or_dash(wish->wish.reason)
                        : known->was_auto_released ? Cell("lost its slot: unreachable", Tone::warning)
                                                   : or_dash(detail_text(machine, diagnosis, viewer.now));
    rows.push_back({machine_cell(machine.id, viewer), or_dash(machine.host), state, age_cell(presence.since, viewer.now), health,
                    needed_cell(machine, viewer.now), blocked_cell(machine), or_dash(presence.boot.substr(0, boot_shown)), detail});
  }
  return table(columns, rows, look) + diagnosis_text(diagnosis, look);
}

std::string history_text(const std::vector<Entry>& history, const Look& look) {
  if (history.empty()) return "There is no history yet.\n";
  const std::vector<Column> columns = {{"TIME", 1},
                                       {"EVENT", 0},
                                       {"MACHINE ID", 0, id_width_min},
                                       {"HOST", 2, text_width_min},
                                       {"BY", 5, text_width_min},
                                       {"DETAIL", 3, text_width_min}};
  std::vector<std::vector<Cell>> rows;
  for (const Entry& one : history) {
    const bool forced = one.deed == Deed::evicted || one.deed == Deed::auto_released;
    rows.push_back({time_text(one.at), Cell(std::string(name_of(one.deed)), forced ? Tone::warning : Tone::plain),
                    or_dash(one.machine), or_dash(one.host), or_dash(one.by), or_dash(one.detail)});
  }
  return table(columns, rows, look);
}

}  // namespace conclave::locksmith::report
