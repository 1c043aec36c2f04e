#include "conclave/locksmith_core/trial.hpp"

#include <algorithm>

#include "mutants.hpp"

namespace conclave::locksmith {

bool is_on_trial(const MachineView& machine, WallMillis now) {
  if (!machine.trial || machine.trial->has_passed) return false;
  // An older daemon would leave the record as it is for ever.
  return machine.presence ? machine.presence->version >= actions_version : now < machine.trial->ends;
}

Trials::Trials(const GroupView& view, WallMillis now) : view_(view) {
  for (const MachineView& machine : view.machines) {
    if (!machine.trial) continue;
    const Trial& trial = *machine.trial;
    if (is_on_trial(machine, now)) under_way_[trial.run] = &machine;
    // A clock that is ahead must not vouch for needs that are still to come. A run has no later needs.
    if (trial.has_passed && (trial.began <= now || trial.run != 0)) passed_[trial.run] = std::max(passed_[trial.run], trial.began);
  }
  for (const SlotView& slot : view.slots)
    if (const MachineView* const holder = slot.claim.is_first ? machine_of(view, slot.claim.machine) : nullptr)
      under_way_[slot.claim.run] = holder;
}

bool Trials::covers(const Claim& claim) const {
  if (claim.changed_at == 0 || view_.policy.trial == milliseconds(0) || mutants::skip_trial) return true;
  const auto passed = passed_.find(claim.run);
  return passed != passed_.end() && (claim.run != 0 || passed->second >= claim.changed_at);
}

const MachineView* Trials::awaited_by(const Claim& claim) const {
  if (under_way_.empty() || covers(claim) || claim.overrides_hold) return nullptr;
  const MachineView* const own = machine_of(view_, claim.machine);
  if (own != nullptr && failure_of(view_, *own).value_or(Failure{}).regressed) return nullptr;  // it may get its fix
  for (const auto& [run, first] : under_way_) {
    if (first != own && run == claim.run) return first;
    // Going down again would begin its trial anew, so a machine with frequent updates would starve those that wait for it.
    const auto waits_for_it = [&](const WaiterView& other) {
      return other.claim.machine != claim.machine && other.claim.run == run && !covers(other.claim);
    };
    if (first == own && std::ranges::any_of(view_.waiters, waits_for_it)) return first;
  }
  return nullptr;
}

std::string explain_trial(const MachineView& awaited) {
  return "waiting for the trial of " + (awaited.host.empty() ? awaited.id : awaited.host);
}

}  // namespace conclave::locksmith
