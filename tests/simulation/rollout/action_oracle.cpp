#include "rollout/action_oracle.hpp"

namespace conclave::sim::rollout {

namespace {

/// A failure counts against a change during the hour of its probation.
constexpr Duration blamed_for = std::chrono::minutes(55);

}  // namespace

const ActionOracle::Calls* ActionOracle::find(const MachineState& machine, locksmith::RunId run) const {
  const auto runs = calls_.find(machine.name);
  return runs != calls_.end() && runs->second.contains(run) ? &runs->second.at(run) : nullptr;
}

bool ActionOracle::has_apply_failed(const MachineState& machine, locksmith::RunId run) const {
  const Calls* const calls = find(machine, run);
  return calls != nullptr && !calls->has_succeeded && (!machine.is_acting || calls->has_reverted);
}

bool ActionOracle::has_reverted(const MachineState& machine, locksmith::RunId run) const {
  const Calls* const calls = find(machine, run);
  return calls != nullptr && calls->has_reverted;
}

void ActionOracle::watch(const MachineState& machine) {
  auto& runs = calls_[machine.name];
  if (runs.empty()) return;
  auto& [run, calls] = *runs.rbegin();
  const bool has_failed = has_apply_failed(machine, run);
  if (has_failed || regressions_.may_be_regressed(machine)) {
    may_revert_.emplace(run, machine.name);
    may_fail_.insert(run);
  }
  if (stored_.is_held(machine)) calls.is_suspect = false;
  const bool has_regressed = calls.is_suspect && machine.running.version == calls.version &&
                             regressions_.must_be_regressed(machine) && world_.now() - calls.applied_at < blamed_for;
  const bool is_accepted = machine.accept_commands != calls.accept_commands;
  calls.must_revert = has_failed || (!is_accepted && (calls.must_revert || has_regressed));
  const bool is_open = stored_.is_open(machine.group, run);
  const bool can_report = (calls.must_revert || calls.has_reverted) && machine.is_up && machine.is_settled(world_.now());
  require(calls.failed.update(can_report && is_open) <= reaction_max,
          [&] { return "deploy " + std::to_string(calls.version) + " has failed on " + machine.name + ", but its run goes on"; });
}

void ActionOracle::watch_failures() {
  for (const auto& [group, failure] : stored_.failures) {
    require(may_fail_.contains(failure.run), [&] { return "a run in " + group + " fails without a cause: " + failure.detail; });
    if (failed_.insert(failure.run).second) ++report_.failed_runs;
  }
}

void ActionOracle::check_call(const MachineState& machine, const locksmith::Action& action) {
  if (action.reverts)
    check_revert(machine, action);
  else
    check_apply(machine, action);
}

void ActionOracle::check_apply(const MachineState& machine, const locksmith::Action& action) {
  auto& runs = calls_[machine.name];
  require(!runs.contains(action.run), [&] { return machine.name + " calls " + title_of(action) + " a second time"; });
  for (const auto& [run, earlier] : runs)
    require(!earlier.must_revert || earlier.has_reverted,
            [&] { return machine.name + " calls " + title_of(action) + ", but has not reverted the deploy before it"; });
  const locksmith::Run& latest = stored_.runs.at(machine.group);
  require(latest.action.run != action.run || (latest.action == action && std::ranges::contains(latest.machines, machine.name)),
          [&] { return machine.name + " calls " + title_of(action) + ", which its run does not ask of it"; });
  runs[action.run] = {.applied_at = world_.now(),
                      .version = machine.deploys.at(action.argument).update.version,
                      .accept_commands = machine.accept_commands,
                      .is_suspect = !regressions_.may_be_regressed(machine)};
  ++report_.applies;
  if (!action.service.empty()) ++report_.applies_to_service;
  if (stored_.is_window_closed(machine.group, world_.now())) ++report_.applies_outside_window;
}

void ActionOracle::check_revert(const MachineState& machine, const locksmith::Action& action) {
  const std::string calls_it = machine.name + " calls the " + title_of(action);
  const bool has_failed = has_apply_failed(machine, action.run);
  require(has_failed || may_revert_.contains({action.run, machine.name}), [&] { return calls_it + " without a cause"; });
  Calls& calls = calls_.at(machine.name).at(action.run);
  require(!std::exchange(calls.has_reverted, true), [&] { return calls_it + " a second time"; });
  ++(has_failed ? report_.reverts_of_failure : report_.reverts_of_regression);
}

void ActionOracle::note_exit(const MachineState& machine, const locksmith::Action& action, bool ok) {
  if (!action.reverts) calls_.at(machine.name).at(action.run).has_succeeded = ok;
  if (action.reverts && !ok) ++report_.failed_reverts;
}

void ActionOracle::note_refusal(const locksmith::Action& action) {
  may_fail_.insert(action.run);
  ++report_.refusals;
}

void ActionOracle::note_reboot(const MachineState& machine) {
  if (machine.has_acted) {
    ++report_.reboots_after_action;
    return;
  }
  for (auto& [run, calls] : calls_[machine.name]) calls.is_suspect = false;
}

std::string ActionOracle::unfinished(const MachineState& machine) const {
  std::string text;
  if (const auto runs = calls_.find(machine.name); runs != calls_.end())
    for (const auto& [run, calls] : runs->second)
      if (calls.must_revert && !calls.has_reverted)
        text += "\n  " + machine.name + " has not reverted deploy " + std::to_string(calls.version);
  const auto latest = stored_.runs.find(machine.group);
  if (latest == stored_.runs.end() || !std::ranges::contains(latest->second.machines, machine.name)) return text;
  const locksmith::Action& action = latest->second.action;
  const auto result = stored_.results.find(machine.name);
  const bool is_done = has_applied(machine, action.run) && result != stored_.results.end() &&
                       result->second == locksmith::RunResult{action.run, locksmith::Progress::done};
  if (!is_done && stored_.is_open(machine.group, action.run))
    text += "\n  " + machine.name + " has not finished " + title_of(action) + ": " + machine.status.detail;
  return text;
}

}  // namespace conclave::sim::rollout
