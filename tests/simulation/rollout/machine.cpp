#include "rollout/machine.hpp"

#include <array>

namespace conclave::sim::rollout {

Machine::Machine(EngineWorld& shared, MachineState& state, Oracle& oracle, Report& report)
    : shared_(shared),
      state_(state),
      oracle_(oracle),
      report_(report),
      prng_(shared.world.stream(mix(9000, state.name))),
      executor_(shared, state, oracle.jobs()),
      discovery_(shared),
      scheduler_(shared),
      steps_{shared.world, state, discovery_, scheduler_, executor_, report},
      locksmith_(shared) {}

void Machine::tick() {
  if (state_.is_shutting_down) shut_down();
  const bool can_run = !state_.is_shutting_down && !state_.is_retired && state_.broken != Defect::dead_machine;
  const bool starts = can_run && shared_.world.now() >= start_at_;
  if (starts && !state_.is_up) boot();
  if (can_run && state_.is_up) break_when_due();
  if (!state_.is_up) return;
  if (starts) start_programs();
  executor_.tick(scheduler_.client().now(), scheduler_.running() != nullptr);
  if (auto* const process = discovery_.running()) process->tick();
  if (auto* const process = scheduler_.running()) process->refresh();
  if (auto* const process = locksmith_.running()) process->tick();
}

void Machine::start_programs() {
  if (state_.broken != Defect::dead_discovery_agent) discovery_.start(shared_.world, state_);
  if (state_.broken != Defect::dead_scheduler_agent) scheduler_.start(state_, executor_);
  locksmith_.start(steps_, oracle_);
}

void Machine::break_when_due() {
  const std::optional<Duration> delay = state_.running.breaks_after;
  if (!state_.running.defect || state_.broken) return;
  if (delay && (state_.is_drained() || shared_.world.now() < state_.serving_since + *delay)) return;
  state_.broken = state_.running.defect;
  note(shared_.world, state_.name, "the update leaves it with " + describe(*state_.broken));
  if (state_.status.stage == locksmith::Stage::verifying) ++report_.failures_in_hold;
  if (state_.is_at_rest()) ++report_.failures_after_hold;
  if (state_.broken == Defect::dead_discovery_agent) discovery_.kill();
  if (state_.broken == Defect::dead_scheduler_agent) scheduler_.kill();
  if (state_.broken != Defect::dead_machine) return;
  // At the boot, no daemon has yet said that the machine is still in its reboot.
  state_.died_at_rest = state_.is_at_rest() && !state_.is_drained();
  state_.update_missed_in_drain = state_.pending && !state_.died_at_rest;
  kill_everything();
}

void Machine::end_defect() { state_.end_defect(std::max(start_at_, shared_.world.now())); }

void Machine::repair() {
  note(shared_.world, "operator", "repairs " + state_.name);
  state_.running.defect.reset();
  end_defect();
}

void Machine::maintain(Duration span) {
  if (!state_.is_up || std::exchange(state_.is_in_maintenance, true)) return;
  note(shared_.world, state_.name, "is in maintenance");
  if (state_.boot > 1) ++report_.maintenances_after_reboot;
  state_.services_stopped_until = shared_.world.now() + span;
  if (auto* const process = discovery_.running()) process->refresh();
  shared_.world.after(span + detection_max, "maintenance ends", [this] {
    note(shared_.world, state_.name, "is back from maintenance");
    state_.is_in_maintenance = false;
    if (auto* const process = discovery_.running()) process->refresh();
  });
}

void Machine::retire() {
  note(shared_.world, state_.name, "is retired");
  ++report_.retirements;
  state_.is_retired = state_.is_shutting_down = true;
  state_.pending.reset();
}

void Machine::signal_locksmith() {
  if (auto* const process = locksmith_.running()) process->look_now();
}

void Machine::kill_locksmith() {
  if (auto* const process = locksmith_.running()) process->stop();
  locksmith_.kill();
  state_.has_passed_under_traffic = state_.is_acting = false;
}

void Machine::shut_down() {
  if (!power_off_at_) {
    power_off_at_ = shared_.world.now() + prng_.between(state_.is_retired ? seconds(2) : tick_interval, seconds(3));
    if (locksmith_.running() != nullptr && (state_.is_retired || prng_.chance(2, 3))) locksmith_.running()->shut_down();
    if (scheduler_.running() != nullptr && prng_.chance(2, 3)) scheduler_.running()->shut_down();
  }
  if (shared_.world.now() >= *power_off_at_) power_off();
}

void Machine::power_off() {
  kill_everything();
  if (!state_.pending) return;
  state_.running = *std::exchange(state_.pending, std::nullopt);
  state_.update_missed_in_drain = false;
  end_defect();
}

void Machine::kill_everything() {
  kill_locksmith();
  discovery_.kill();
  scheduler_.kill();
  executor_.kill_all();
  if (!state_.is_shutting_down) ++state_.crashes;
  state_.is_up = state_.is_shutting_down = false;
  state_.status = {};
  power_off_at_.reset();
  start_at_ = shared_.world.now() + prng_.between(seconds(5), seconds(!state_.has_steady_timing && prng_.chance(1, 4) ? 90 : 25));
}

void Machine::boot() {
  note(shared_.world, state_.name, "boots version " + std::to_string(state_.running.version));
  state_.is_up = true;
  ++state_.boot;
}

void Machine::crash_a_program(bool only_locksmith) {
  if (!state_.is_up) return;
  const std::uint64_t program = only_locksmith ? 2 : prng_.below(4);
  if (program >= 2 && state_.is_acting) ++report_.crashes_in_action;
  note(shared_.world, state_.name,
       program == 0   ? "discovery crashes"
       : program == 1 ? "the scheduler crashes"
                      : "locksmithd crashes");
  if (program == 0) discovery_.kill();
  if (program == 1) scheduler_.kill();
  if (program >= 2) kill_locksmith();
  start_at_ = shared_.world.now() + prng_.between(tick_interval, seconds(prng_.chance(1, 4) ? 40 : 3));
  state_.disturb_until(start_at_);
  if (state_.is_drained()) ++report_.crashes_while_drained;
}

void Machine::cut_power() {
  if (!state_.is_up || state_.is_shutting_down) return;
  note(shared_.world, state_.name, "loses power");
  if (state_.is_acting) ++report_.power_cuts_in_action;
  // The rules promise nothing about an update that arrives without a drain.
  if (state_.pending && !state_.discovery_file.reason) state_.pending->defect.reset();
  power_off();
  state_.disturb_until(start_at_);
}

void Machine::partition(Duration span) {
  const std::array programs{discovery_.client().endpoint(), scheduler_.client().endpoint(), locksmith_.client().endpoint()};
  const std::array<std::string, 3> names{"discovery", "the scheduler", "locksmithd"};
  const std::size_t only = prng_.below(2 * programs.size());
  for (std::size_t i = 0; i < programs.size(); ++i) {
    if (only < programs.size() && i != only) continue;
    note(shared_.world, state_.name, names[i] + " is cut off for " + std::to_string(span / seconds(1)) + " s");
    for (const auto& node : shared_.nodes) {
      shared_.network.cut(programs[i], node.first.value());
      shared_.network.cut(node.first.value(), programs[i]);
      shared_.world.after(span, "mend", [&network = shared_.network, program = programs[i], member = node.first.value()] {
        network.mend(program, member);
        network.mend(member, program);
      });
    }
  }
  state_.disturb_until(shared_.world.now() + span);
  if (state_.is_drained()) ++report_.partitions_while_drained;
}

}  // namespace conclave::sim::rollout
