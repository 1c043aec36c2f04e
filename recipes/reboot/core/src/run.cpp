#include "conclave/locksmith_core/run.hpp"

#include <algorithm>
#include <array>

#include "conclave/base/assert.hpp"
#include "conclave/base/format.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"
#include "json_fields.hpp"

namespace conclave::locksmith {
namespace {

constexpr std::size_t action_name_bytes_max = 128;
constexpr std::size_t title_argument_bytes_max = 80;
constexpr std::size_t run_id_digits = 19;
constexpr std::array<std::string_view, 11> progress_names{"unseen",     "waiting",   "refused",  "applying",      "applied", "done",
                                                          "revert-due", "reverting", "reverted", "revert-failed", "kept"};
static_assert(progress_names.size() == static_cast<std::size_t>(Progress::kept) + 1);

constexpr std::tuple run_fields{
    lenient::always("machines", &Run::machines),
    lenient::unless_empty("now", &Run::ignores_windows),
    lenient::always("by", &Run::by),
    lenient::always("at_ms", &Run::at),
    lenient::unless_empty("cancelled_by", &Run::cancelled_by),
};
constexpr std::tuple result_fields{
    lenient::always("run", &RunResult::run),
    lenient::unless_empty("failure", &RunResult::failure),
};

/// JSON would replace other bytes, and a program's arguments end at a zero.
bool stays_as_it_is(std::string_view text) {
  return text.size() <= action_argument_bytes_max && !text.contains('\0') && is_utf8(text);
}

std::string host_or_id(const MachineView& machine) { return machine.host.empty() ? machine.id : machine.host; }

}  // namespace

Result<void> check_action_name(std::string_view name) {
  if (!name.empty() && name.size() <= action_name_bytes_max && is_alphanumeric_or(name, ".-_") && name[0] != '.' && name[0] != '-')
    return {};
  return fail(Errc::invalid_argument, "'" + std::string(name) +
                                          "' is not the name of an action; give the name of a file in the machines' actions-dir, "
                                          "of letters, digits and .-_, and no path");
}

std::string title_of(const Action& action) {
  // Each machine's report repeats the title, and every reader of the group gets all of those.
  const std::string argument = action.argument.size() > title_argument_bytes_max ? "..." : action.argument;
  return (action.reverts ? "revert of " : "") + action.name + (argument.empty() ? "" : " " + argument);
}

Result<void> check(const Run& run) {
  if (auto valid = check_action_name(run.action.name); !valid) return valid;
  const std::string rule = " must be valid text of at most " + std::to_string(action_argument_bytes_max) + " bytes";
  if (!stays_as_it_is(run.action.argument)) return fail(Errc::invalid_argument, "the argument" + rule);
  if (!stays_as_it_is(run.action.service)) return fail(Errc::invalid_argument, "the service's name" + rule);
  if (run.machines.empty()) return fail(Errc::invalid_argument, "a run needs at least one machine");
  return {};
}

std::string to_json(const Run& run) {
  Json json = lenient::object_of(run, run_fields);
  json.update(lenient::object_of(run.action, action_fields));
  return text_of(json);
}

std::optional<Run> run_from_json(std::string_view text) {
  const Json json = lenient::object_from(text).value_or(Json::object());
  Run run = lenient::record_in(json, run_fields);
  run.action = lenient::record_in(json, action_fields);
  return run.action.run > 0 ? std::optional(std::move(run)) : std::nullopt;
}

std::string_view name_of(Progress progress) { return progress_names.at(static_cast<std::size_t>(progress)); }

Progress progress_named(std::string_view name) {
  const auto* const found = std::ranges::find(progress_names, name);
  return found == progress_names.end() ? Progress::unseen : static_cast<Progress>(found - progress_names.begin());
}

bool has_change(Progress progress) { return progress >= Progress::applying && progress != Progress::reverted; }

std::string to_json(const RunResult& result) {
  Json json = lenient::object_of(result, result_fields);
  json["progress"] = name_of(result.progress);
  return text_of(json);
}

RunResult run_result_from_json(std::string_view text) {
  const Json json = lenient::object_from(text).value_or(Json::object());
  RunResult result = lenient::record_in(json, result_fields);
  result.progress = progress_named(lenient::get<std::string>(json, "progress"));
  return result;
}

std::string encode(const RunFailure& failure) { return formatted("{:0{}} {}", failure.run, run_id_digits, failure.detail); }

RunFailure decode_run_failure(std::string_view text) {
  if (text.size() <= run_id_digits) return {};
  return {static_cast<RunId>(leading_number(text)), std::string(text.substr(run_id_digits + 1))};
}

bool RunView::names(std::string_view machine) const { return run && std::ranges::contains(run->machines, machine); }

Progress RunView::progress_of(const std::string& machine) const {
  const auto found = results.find(machine);
  return run && found != results.end() && found->second.run == run->action.run ? found->second.progress : Progress::unseen;
}

std::string_view name_of(RunState state) {
  static constexpr std::array<std::string_view, 4> names{"running", "succeeded", "failed", "cancelled"};
  return names.at(static_cast<std::size_t>(state));
}

std::optional<RunFailure> silent_failure(const RunView& runs, const GroupView& group) {
  if (!runs.run || !runs.is_open()) return std::nullopt;
  for (const MachineView* const machine : regressed_machines(group))
    if (!machine->presence && slot_of(group, machine->id) == nullptr && has_change(runs.progress_of(machine->id)))
      return RunFailure{runs.run->action.run, host_or_id(*machine) + ": " + std::string(stopped_reporting)};
  return std::nullopt;
}

RunStatus run_status(const RunView& runs, const GroupView& group) {
  CONCLAVE_ASSERT(runs.run.has_value());
  const Run& run = runs.run.value();
  std::map<std::string_view, const MachineView*> known;
  for (const MachineView& machine : group.machines) known[machine.id] = &machine;
  RunStatus status;
  for (const std::string& id : run.machines) {
    const auto found = known.find(id);
    if (found == known.end()) {
      status.forgotten.push_back(id);
      continue;
    }
    const Progress progress = runs.progress_of(id);
    status.machines.push_back(
        {id, host_or_id(*found->second), progress, progress == Progress::unseen ? "" : runs.results.at(id).failure});
    // A trial holds no slot, and is not worth waiting for once the run has ended.
    const bool is_at_work = progress == Progress::applying || progress == Progress::revert_due || progress == Progress::reverting ||
                            (progress == Progress::applied && slot_of(group, id) != nullptr);
    status.is_busy = status.is_busy || (is_at_work && found->second->presence);
    status.has_waiters = status.has_waiters || progress <= Progress::waiting;
  }
  const RunFailure failure = silent_failure(runs, group).value_or(runs.failure);
  if (failure.run >= run.action.run) {
    status.state = RunState::failed;
    status.failure = failure.detail;
  } else if (std::ranges::all_of(status.machines, [](const RunStatus::Machine& one) { return one.progress == Progress::done; })) {
    status.state = RunState::succeeded;
  } else if (!run.cancelled_by.empty()) {
    status.state = RunState::cancelled;
  }
  status.has_waiters = status.has_waiters && status.state == RunState::running;
  return status;
}

std::string why_no_run(const GroupView& group, std::string_view machine) {
  const MachineView* const known = machine_of(group, machine);
  if (known == nullptr || !known->has_daemon) return "it has no daemon";
  if (known->presence)
    return known->presence->version < actions_version ? "its daemon is older, and has no actions; upgrade it"
                                                      : known->presence->why_no_runs;
  // A holder is expected back from its reboot, and only a daemon with actions gives its claim the time of its need.
  const SlotView* const slot = slot_of(group, machine);
  return slot != nullptr && slot->claim.needed_since != 0 ? "" : "its daemon is not reporting";
}

}  // namespace conclave::locksmith
