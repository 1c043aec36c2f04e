#include <algorithm>
#include <utility>

#include "conclave/locksmith_core/probation.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {

namespace {

bool may_fail_for_a_drain(const Check& check) { return check.broken_by_drain && check.outcome == Check::Outcome::failed; }

bool has_open_trial(const Safeguards& state) { return state.trial && !state.trial->has_passed; }

bool is_another_drained(const GroupView& view, const std::string& own) {
  return std::ranges::any_of(view.slots, [&](const SlotView& slot) {
    const MachineView* const holder = machine_of(view, slot.claim.machine);
    const std::string stage = holder != nullptr && holder->presence ? holder->presence->state : "";
    return slot.claim.machine != own && stage != name_of(Stage::queueing) && stage != name_of(Stage::admitting);
  });
}

}  // namespace

bool is_observed(const Safeguards& state, const Life& life) {
  const Stage stage = life.stage();
  return state.on_probation && (life.is_at_rest() || stage == Stage::releasing || stage == Stage::returning ||
                                (stage == Stage::admitting && !life.is_preparing()));
}

Safeguards follow_stage(Safeguards state, const Life& life, const std::string& boot, bool is_held) {
  state.watched_boot = is_observed(state, life) ? boot : "";
  if (life.is_at_rest() && !state.on_probation) state.baseline.reset();
  if (life.stage() == Stage::rebooting || life.stage() == Stage::acting) {
    state.crashes = 0;  // this may bring the fix
    state.is_trial_current = has_open_trial(state);
  }
  if (life.is_at_rest()) state.goes_first.reset();
  if (state.trial && state.is_trial_current && !state.regression.empty()) state.trial = Trial{state.trial->run, state.trial->began};
  // What fails after another reboot, or once an operator has had their hands on the machine, need not be due to its last action.
  if (is_held || (life.stage() == Stage::rebooting && !life.has_acted())) state.change.is_watched = false;
  state.change =
      follow_change(std::move(state.change), {.regression = state.regression,
                                              .is_stuck = life.is_stuck(),
                                              .is_proving = life.has_acted(),
                                              .on_probation = state.on_probation,
                                              .on_trial = has_open_trial(state) && state.trial->run == state.change.action.run});
  // Nobody waits for the trial of a change that has failed.
  if (!state.change.failure.empty()) {
    if (state.goes_first == state.change.action.run) state.goes_first.reset();
    if (state.trial && state.trial->run == state.change.action.run) state.trial.reset();
  }
  return state;
}

bool may_fail_for_drains(const Safeguards& state, const Checks& checks) {
  return state.regression.empty() && first_regression(state, checks) && std::ranges::any_of(checks, may_fail_for_a_drain);
}

Checks excuse_drains(Checks checks, const GroupView& view, const std::string& machine) {
  if (!is_another_drained(view, machine)) return checks;
  for (Check& check : checks)
    if (may_fail_for_a_drain(check)) check.outcome = Check::Outcome::skipped;
  return checks;
}

std::string awaited_verdict(const GroupView& view) {
  for (const MachineView& machine : view.machines) {
    const auto& report = machine.presence;
    if (!report || report->regressed || report->needs_person) continue;
    const bool is_back = report->state == name_of(Stage::checking) || report->state == name_of(Stage::restoring) ||
                         report->state == name_of(Stage::verifying);
    const bool is_checking = is_back && (report->blocked_by.empty() || report->blocked_by == name_of(Cause::health));
    if (is_checking && slot_of(view, machine.id) == nullptr)
      return "waiting for the health checks of " + report->host + ", which has rebooted";
  }
  return {};
}

std::string awaited_suspect(const GroupView& view) {
  for (const MachineView& machine : view.machines)
    if (machine.presence && !machine.presence->suspect.empty())
      return "waiting to see whether a failure on " + machine.presence->host + " lasts: " + machine.presence->suspect;
  return {};
}

Safeguards Probation::accept(Safeguards state, const Checks& checks) {
  failures_ = {};
  return accept_failures(std::move(state), checks);
}

Safeguards Probation::begin(Safeguards state) {
  began_.reset();
  state.on_probation = !mutants::ignore_late_failure;
  return state;
}

Safeguards Probation::release(Safeguards state, WallMillis wall) {
  // A power cut during the drain leads here too, without the action.
  const std::optional<RunId> run = std::exchange(state.goes_first, std::nullopt);
  if (run && (*run == 0 || *run == state.change.action.run)) state.trial = Trial{*run, wall};
  state.is_trial_current = has_open_trial(state);
  trial_since_.reset();
  return begin(std::move(state));
}

Safeguards Probation::follow_trial(Safeguards state, Duration length, Instant now, WallMillis wall) {
  if (!state.trial || state.trial->has_passed || !state.regression.empty()) return state;
  Trial& trial = *state.trial;
  const bool begins = !trial_since_ || trial.ends == 0;
  const Instant since = begins ? now : trial_since_.value_or(now);
  trial_since_ = since;
  if (std::exchange(trial_length_, length) != length || begins)
    trial.ends = wall + std::chrono::duration_cast<milliseconds>(since + length - now).count();
  trial.has_passed = now - since >= length && can_vouch();
  // A machine out of service has proved nothing, and must not hold the others up for days. The next one goes first.
  if (trial.has_passed && is_in_maintenance_) state.trial.reset();
  return state;
}

Safeguards Probation::record(Safeguards state, Checks checks, bool connected, Instant now) {
  // Taking a broken machine out of service must not let the update spread.
  const bool is_excused =
      state.regression.empty() && !failures_.is_failing() && std::ranges::any_of(checks, &Check::in_maintenance);
  if (std::exchange(is_in_maintenance_, is_excused) && !is_excused) trial_since_.reset();
  if (is_excused) std::erase_if(checks, [](const Check& check) { return check.is_command; });
  return judge(std::move(state), checks, connected, false, now);
}

Safeguards Probation::judge(Safeguards state, const Checks& checks, bool connected, bool at_once, Instant now) {
  if (!began_) began_ = now;
  if (state.regression.empty() && !failures_.is_in_doubt() && !has_open_trial(state) && now - *began_ >= probation_time)
    state.on_probation = false;
  if (!state.on_probation) state.crashes = 0;
  if (state.regression.empty() && !state.on_probation) return state;
  if (!state.regression.empty()) began_ = now;  // a whole probation follows an acceptance too
  if (state.crashes > 1) return state;
  const std::optional<Check> problem = first_regression(state, checks);
  const bool is_unknown = problem && problem->outcome == Check::Outcome::unknown;
  unknown_since_ = is_unknown && connected ? std::optional(unknown_since_.value_or(now)) : std::nullopt;
  has_passed_ = !problem;
  if (problem) {
    passing_since_.reset();
    const std::string& detail = problem->detail.empty() ? problem->name : problem->detail;
    const bool counts = is_unknown ? now - unknown_since_.value_or(now) >= unknown_time_max
                                   : failures_.record_failure(detail, now, hold_) || at_once || !state.regression.empty();
    if (counts) state.regression = detail;
  } else {
    failures_.record_pass(now, hold_);
  }
  if (problem || state.regression.empty()) return state;
  if (!passing_since_) passing_since_ = now;
  if (now - *passing_since_ < hold_ || failures_.keeps_returning()) return state;
  passing_since_.reset();
  state.regression.clear();
  return begin(std::move(state));
}

Safeguards Probation::record(Safeguards state, const Checks& checks, const Recovery& recovery, Instant now) {
  // While the machine is drained, its steps cannot show a repair.
  if (!(state.regression.empty() ? recovery.is_late : recovery.undrained)) return state;
  if (state.regression.empty()) state = begin(std::move(state));
  return judge(std::move(state), checks, recovery.connected, true, now);
}

}  // namespace conclave::locksmith
