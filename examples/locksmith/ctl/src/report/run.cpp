#include "report/run.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "conclave/base/text.hpp"
#include "conclave/command_line/text.hpp"

namespace conclave::locksmith::report {
namespace {

std::string run_line(const std::string& label, const std::string& value, Tone tone, const Look& look) {
  constexpr std::size_t width = std::string_view("Available: ").size();
  return toned(label, Tone::faint, look) + std::string(width - label.size(), ' ') + toned(clean(value, look.unicode), tone, look) +
         "\n";
}

std::map<Progress, std::size_t> progress_counts(const RunStatus& status) {
  std::map<Progress, std::size_t> counts;
  for (const RunStatus::Machine& machine : status.machines) ++counts[machine.progress];
  return counts;
}

std::string progress_text(const RunStatus& status) {
  std::vector<std::string> parts;
  std::size_t not_begun = 0;
  for (const auto& [progress, count] : progress_counts(status)) {
    if (progress <= Progress::waiting && status.state != RunState::running)
      not_begun += count;
    else
      parts.push_back(std::to_string(count) + " " + std::string(name_of(progress)));
  }
  if (not_begun > 0) parts.push_back(std::to_string(not_begun) + " not begun");
  if (!status.forgotten.empty()) parts.push_back(std::to_string(status.forgotten.size()) + " forgotten");
  return joined(parts, ", ");
}

Json run_field(const std::string& text) { return text.empty() ? Json(nullptr) : Json(text); }

/// Reads one view for all machines of a run.
class PositionReader {
 public:
  PositionReader(RunId run, const GroupView& group, WallMillis now) : run_(run), group_(group), now_(now) {
    for (MachineStatus& machine : machine_statuses(group, now)) machines_[machine.id].status = std::move(machine);
    for (const MachineView& machine : group.machines) machines_[machine.id].presence = machine.presence.value_or(Presence{});
    for (const SlotView& slot : group.slots) machines_[slot.claim.machine].slot = &slot.claim;
  }

  [[nodiscard]] RunPosition position_of(const RunStatus::Machine& one, RunState state) const {
    const Machine& machine = machines_.at(one.id);
    const MachineStatus& status = machine.status;
    const Progress progress = one.progress;
    const bool has_own_slot = machine.slot != nullptr && machine.slot->run == run_ && machine.slot->is_daemons();
    const bool is_at_work = has_own_slot || progress == Progress::applying || progress == Progress::revert_due ||
                            progress == Progress::reverting ||
                            (progress == Progress::applied && status.holds_slot && !status.is_held);
    RunPosition position{.id = one.id, .name = one.name, .text = {}, .is_busy = is_at_work && status.is_reporting};
    position.is_moving = position.is_busy && status.stage != Stage::idle && !has_obstacle(machine);
    if (progress <= Progress::waiting && state != RunState::running && !is_at_work) return position;

    position.text = progress == Progress::unseen ? "has not answered" : name_of(progress);
    if (progress == Progress::refused || progress == Progress::revert_failed) position.text += ": " + one.failure;
    if (!is_at_work && progress > Progress::waiting && progress != Progress::applied) return position;
    if (status.is_reporting && !status.is_in({Stage::idle, Stage::waiting, Stage::queueing, Stage::acting}))
      position.text = progress == Progress::waiting && has_own_slot ? status.stage_name : position.text + ", " + status.stage_name;
    if (progress == Progress::applied && status.is_on_trial && !status.is_in_progress())
      position.text += ", on trial" + (status.trial_ends == 0 ? "" : " until " + time_text(status.trial_ends));
    if (const std::string detail = detail_of(machine); !detail.empty()) position.text += ": " + detail;
    return position;
  }

 private:
  struct Machine {
    MachineStatus status;
    Presence presence;  ///< empty unless it is reporting
    const Claim* slot = nullptr;
  };

  /// A machine has the cause `health` for the whole health hold, even while its checks pass.
  static bool has_obstacle(const Machine& machine) {
    const MachineStatus& status = machine.status;
    const bool passes_checks = status.is_blocked_by({Cause::health}) && machine.presence.blocked_by.empty();
    return status.needs_operator || (status.is_blocked() && !passes_checks);
  }

  /// It does not name the holders of the slots, or every waiter would get a line for each of them.
  [[nodiscard]] std::string detail_of(const Machine& machine) const {
    const MachineStatus& status = machine.status;
    if (!status.is_reporting) return "its daemon is not reporting";
    if (status.stage == Stage::queueing) {
      if (status.is_blocked_by({Cause::paused, Cause::frozen, Cause::policy})) return explain(group_, now_, status.id);
      if (!status.awaited.empty()) return status.awaited + " goes first, and must pass its trial";
      if (!status.needs_operator) return "in the queue for a slot";
    }
    if (status.is_blocked_by({InferredCause::unknown}) && !status.needs_operator) return {};
    if (has_obstacle(machine)) return status.detail.empty() ? status.cause_name : status.detail;
    // The steps of a drain say what they wait for. Until then, the detail only repeats the action.
    const bool tells_more = status.stage == Stage::draining && status.detail != machine.presence.action;
    return tells_more ? status.detail : "";
  }

  RunId run_;
  const GroupView& group_;
  WallMillis now_;
  std::map<std::string, Machine> machines_;
};

}  // namespace

std::string changed_machines_text(const RunStatus& status) {
  std::vector<std::string> names;
  for (const RunStatus::Machine& machine : status.machines)
    if (has_change(machine.progress))
      names.push_back(machine.name +
                      (machine.progress == Progress::done ? "" : " (" + std::string(name_of(machine.progress)) + ")"));
  return joined(names, ", ");
}

std::string run_text(const Run& run, const RunStatus& status, WallMillis now, const Look& look) {
  const std::string title = title_of(run.action) + (run.action.service.empty() ? "" : " for service " + run.action.service);
  const std::string start = ", started " + span_text(now - run.at) + " ago by " + run.by;
  if (status.state == RunState::succeeded)
    return run_line("Run:", title + " succeeded (" + progress_text(status) + ")" + start, Tone::plain, look);
  const bool has_failed = status.state == RunState::failed;
  const std::string state = has_failed                          ? " failed"
                            : status.state == RunState::running ? " is running"
                                                                : " was cancelled by " + run.cancelled_by;
  std::string text = run_line("Run:", title + state + start, has_failed ? Tone::bad : Tone::plain, look);
  text += run_line("Progress:", progress_text(status), Tone::plain, look);
  if (status.state == RunState::running) return text;
  if (has_failed) text += run_line("Failure:", status.failure, Tone::bad, look);
  for (const RunStatus::Machine& machine : status.machines)
    if (machine.progress == Progress::revert_failed)
      text += run_line("Revert:", machine.name + ": " + machine.failure, Tone::bad, look);
  const std::string changed = changed_machines_text(status);
  return text + run_line("Changed:", changed.empty() ? "no machine" : changed, changed.empty() ? Tone::plain : Tone::warning, look);
}

Json json_of(const Run& run, const RunStatus& status) {
  Json counts = Json::object();
  for (const auto& [progress, count] : progress_counts(status)) counts[std::string(name_of(progress))] = count;
  Json machines = Json::array();
  Json changed = Json::array();
  for (const RunStatus::Machine& machine : status.machines) {
    machines.push_back({{"machine", machine.id},
                        {"name", machine.name},
                        {"progress", std::string(name_of(machine.progress))},
                        {"failure", run_field(machine.failure)}});
    if (has_change(machine.progress)) changed.push_back(machine.id);
  }
  return {{"id", run.action.run},
          {"action", run.action.name},
          {"argument", run_field(run.action.argument)},
          {"service", run_field(run.action.service)},
          {"now", run.ignores_windows},
          {"by", run_field(run.by)},
          {"since", run_field(rfc3339(run.at).value_or(""))},
          {"state", std::string(name_of(status.state))},
          {"failure", run_field(status.failure)},
          {"cancelled_by", run_field(run.cancelled_by)},
          {"counts", std::move(counts)},
          {"changed", std::move(changed)},
          {"forgotten", status.forgotten},
          {"machines", std::move(machines)}};
}

std::vector<RunPosition> run_positions(const Run& run, const RunStatus& status, const GroupView& group, WallMillis now) {
  const PositionReader reader(run.action.run, group, now);
  std::vector<RunPosition> positions;
  positions.reserve(status.machines.size());
  for (const RunStatus::Machine& machine : status.machines) positions.push_back(reader.position_of(machine, status.state));
  return positions;
}

}  // namespace conclave::locksmith::report
