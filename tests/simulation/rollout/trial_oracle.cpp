#include "rollout/trial_oracle.hpp"

namespace conclave::sim::rollout {

void TrialOracle::watch(const MachineState& machine) {
  Observed& observed = observed_[machine.name];
  const Instant now = world_.now();
  const bool is_locked = stored_.locked.contains(machine.name);
  if (!stored_.slot_holders.contains(machine.name) || is_locked) observed.goes_first.reset();
  // The others need not wait for a machine that cannot be heard, and that an operator has taken charge of.
  const bool is_given_up = !machine.is_settled(now) && (is_locked || now - machine.overruled_at <= staleness_max);
  for (auto& [rollout, service] : observed.unproven) {
    if (is_given_up) service.holds_others_back = false;
    if (regressions_.must_be_regressed(machine)) service.works_since = now;
    if (machine.broken && service.holds_others_back && !std::exchange(service.has_failed, true)) ++report_.failures_in_trial;
  }
  if (regressions_.regressed_for(machine) > detection_max + reaction_max) return;
  std::erase_if(observed.unproven, [&](const auto& entry) {
    if (now - entry.second.works_since < stored_.trial_of(machine.group)) return false;
    Instant& proven = proven_[{machine.group, entry.first}];
    proven = std::max(proven, entry.second.began);
    return true;
  });
}

bool TrialOracle::is_first(const MachineState& machine, locksmith::RunId rollout) {
  const Observed& observed = observed_[machine.name];
  const auto service = observed.unproven.find(rollout);
  return observed.goes_first == rollout || (service != observed.unproven.end() && service->second.holds_others_back);
}

void TrialOracle::check_drain(const MachineState& machine, bool is_first_drain) {
  Observed& observed = observed_[machine.name];
  const locksmith::RunId rollout = machine.drains_for ? machine.drains_for->run : 0;
  if (is_first_drain) observed.changes.clear();
  if (rollout == 0) note_change(machine, 0);  // from now on a power cut brings the update too
  if (!is_first_drain) return;
  observed.goes_first.reset();
  for (auto& [other_rollout, service] : observed.unproven) service.holds_others_back = false;

  const bool has_ended = rollout != 0 && (machine.drains_for->reverts || !stored_.is_open(machine.group, rollout));
  if (stored_.trial_of(machine.group) == Duration::zero() || has_ended) return;
  const auto proven = proven_.find({machine.group, rollout});
  if (proven != proven_.end() && (rollout != 0 || proven->second >= machine.seen_pending_at)) {
    ++report_.drains_after_trial;
    return;
  }
  if (regressions_.may_be_regressed(machine)) return;  // a fix waits for no trial
  for (const MachineState& other : machines_) {
    if (&other == &machine || other.group != machine.group || other.is_retired) continue;
    require(!is_first(other, rollout),
            [&] { return machine.name + " begins to drain although " + other.name + " went first, and has not passed its trial"; });
  }
  observed.goes_first = rollout;
  ++report_.first_machines;
}

void TrialOracle::note_release(const MachineState& machine) {
  Observed& observed = observed_[machine.name];
  for (const locksmith::RunId rollout : std::exchange(observed.changes, {}))
    observed.unproven[rollout] = {world_.now(), world_.now(), observed.goes_first == rollout};
  observed.goes_first.reset();
}

}  // namespace conclave::sim::rollout
