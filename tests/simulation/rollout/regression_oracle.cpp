#include "rollout/regression_oracle.hpp"

namespace conclave::sim::rollout {

namespace {

/// Something worked before the drain and is visibly broken now, and no operator has excused it.
bool has_regressed(const MachineState& machine) {
  if (!machine.broken || !machine.worked_before.contains(*machine.broken)) return false;
  if (machine.is_in_maintenance && (concerns_discovery(*machine.broken) || machine.broken == Defect::failing_health_command))
    return false;
  return machine.broken != Defect::failing_instance || !machine.instances.front().passes;
}

}  // namespace

RegressionOracle::RegressionOracle(World& world, const std::vector<MachineState>& machines, const StoredFleet& stored,
                                   Report& report)
    : world_(world), machines_(machines), stored_(stored), report_(report) {
  for (const MachineState& machine : machines) observed_.emplace(machine.name, Observed());
}

void RegressionOracle::watch(const MachineState& machine) {
  Observed& observed = observed_.at(machine.name);
  if (!stored_.slot_holders.contains(machine.name)) {
    observed.without_slot_at = world_.now();
    observed.slot_boot = machine.boot;
  }
  watch_regression(machine, observed);
  watch_blame(machine, observed);
  const MachineState* const stopper = machine.pending ? stopper_of(machine, world_.now()) : nullptr;
  if (observed.held_back.update(stopper != nullptr) != tick_interval) return;
  ++report_.stopped_rollouts;
  ++report_.stopped_by.at(static_cast<std::size_t>(stopper->broken.value()));
}

/// Once a machine could report a bad update, its group stays stopped until the repair, whatever fails meanwhile.
void RegressionOracle::watch_regression(const MachineState& machine, Observed& observed) {
  const bool is_regressed = has_regressed(machine);
  observed.regressed.update(is_regressed);
  // An eviction must not open the way either, as long as the machine's daemon can be heard.
  const bool is_back = machine.status.stage == locksmith::Stage::checking || machine.status.stage == locksmith::Stage::verifying;
  const bool is_watched = machine.is_at_rest() || machine.died_at_rest || (is_back && world_.now() >= machine.settled_at);
  if (!is_regressed || !is_watched || stored_.slot_holders.contains(machine.name))
    observed.shown_at.reset();
  else if (!observed.shown_at)
    observed.shown_at = world_.now();

  // What the daemon has not seen pass may be slow to start, and then only the slot holds the others back.
  const bool is_in_hold = machine.status.stage == locksmith::Stage::verifying && machine.has_passed_under_traffic;
  const bool can_report = (machine.is_at_rest() || is_in_hold) && machine.is_settled(world_.now());
  if (observed.regressed_in_service.update(is_regressed && can_report) >
      detection_max + hold_under_traffic + reaction_max + staleness_max)
    observed.has_reported = true;
  if (!is_regressed) observed.has_reported = false;
}

/// An old failure, a change of role, maintenance and retirement freeze nothing, and a freeze ends with the repair or `accept`.
void RegressionOracle::watch_blame(const MachineState& machine, Observed& observed) {
  const Instant now = world_.now();
  const auto is_sick = [now](const Instance& instance) { return now < instance.sick_until; };
  // Between two roles neither may be registered as up, and then the hold that ends a regression begins again.
  const bool is_in_crash_loop = machine.new_failures.count() >= 4;
  const bool prolongs_failure =
      (is_in_crash_loop || machine.is_in_maintenance || now < machine.changes_role_until) && observed.may_be_regressed;
  const bool fails = (machine.broken && !machine.is_accepted) || now < machine.settled_at || machine.is_blamed_for_crashes() ||
                     prolongs_failure || std::ranges::any_of(machine.instances, is_sick);
  if (fails && (machine.boot > 1 || machine.has_ever_acted)) observed.may_be_regressed = true;
  const bool rests = machine.is_at_rest() || machine.died_at_rest;
  if (observed.well_at_rest.update(rests && !fails) > hold_under_traffic + 2 * reaction_max) observed.may_be_regressed = false;

  const bool blames_old_failure = machine.status.failing.find(neglected_service) != std::string::npos;
  require(!machine.status.regressed || (observed.may_be_regressed && !blames_old_failure),
          [&] { return machine.name + " reports a regression that it does not have: " + machine.status.failing; });
  const bool has_cause = std::ranges::any_of(machines_, [&](const MachineState& other) {
    return other.group == machine.group && observed_.at(other.name).may_be_regressed;
  });
  const bool is_frozen = machine.status.blocked_by == locksmith::Cause::frozen && machine.is_settled(now);
  require(observed.frozen_in_vain.update(is_frozen && !has_cause && !stored_.strict.contains(machine.group)) <= reaction_max,
          [&] { return "nothing has regressed, but " + machine.name + " waits: " + machine.status.detail; });
}

const MachineState* RegressionOracle::stopper_of(const MachineState& machine, Instant asked_at) const {
  const Observed& own = observed_.at(machine.name);
  // Its fix may need a revert or a reboot. Beside another regressed machine, only an operator can tell that the reboot brings a
  // fix.
  const bool may_get_fix = stored_.requested.contains(machine.name) || (machine.drains_for && machine.drains_for->reverts);
  if ((own.may_be_regressed && may_get_fix) || own.slot_boot != machine.boot || machine.has_acted) return nullptr;
  for (const MachineState& other : machines_) {
    if (&other == &machine || other.group != machine.group || !has_regressed(other)) continue;
    const Observed& observed = observed_.at(other.name);
    if (observed.has_reported || (observed.shown_at && *observed.shown_at < asked_at)) return &other;
  }
  return nullptr;
}

void RegressionOracle::check_not_stopped(const MachineState& machine, Instant asked_at, const std::string& action) const {
  const MachineState* const stopper = stopper_of(machine, std::max(asked_at, world_.now() - staleness_max));
  require(stopper == nullptr, [&] {
    return machine.name + " " + action + " although an update has left " + stopper->name + " with " + describe(*stopper->broken);
  });
}

void RegressionOracle::check_drain(const MachineState& machine) {
  // A machine that was evicted a moment ago has asked at an unknown time.
  const bool has_slot = stored_.slot_holders.contains(machine.name);
  check_not_stopped(machine, has_slot ? observed_.at(machine.name).without_slot_at : Instant{}, "begins to drain");
}

void RegressionOracle::check_reboot(const MachineState& machine) {
  check_not_stopped(machine, machine.drain_ended, "reboots");
  if (has_regressed(machine)) ++report_.reboots_for_fix;
}

void RegressionOracle::check_release(const MachineState& machine) const {
  require(!machine.is_drained() && world_.now() - machine.serving_since >= hold_under_traffic,
          [&] { return machine.name + " releases its slot before it has served for the whole hold"; });
  require(!machine.broken || observed_.at(machine.name).regressed.length <= detection_max,
          [&] { return machine.name + " releases its slot although its update has left it with " + describe(*machine.broken); });
}

}  // namespace conclave::sim::rollout
