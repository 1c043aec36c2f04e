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
  if (shared_.world.now() >= start_at_ && !state_.is_shutting_down) {
    if (!state_.is_up) boot();
    discovery_.start(shared_.world, state_);
    scheduler_.start(state_, executor_);
    locksmith_.start(steps_, oracle_);
  }
  if (!state_.is_up) return;
  break_under_traffic();
  executor_.tick(scheduler_.client().now(), scheduler_.running() != nullptr);
  if (auto* const process = discovery_.running()) process->tick();
  if (auto* const process = scheduler_.running()) process->refresh();
  if (auto* const process = locksmith_.running()) process->tick();
}

void Machine::break_under_traffic() {
  const std::optional<Duration> delay = state_.running.breaks_after;
  if (!delay || state_.discovery_file.reason || shared_.world.now() < state_.serving_since + *delay) return;
  if (std::exchange(state_.instances.front().is_broken, true)) return;
  note(shared_.world, state_.name, "the update breaks an instance");
  if (state_.status.stage == locksmith::Stage::verifying) ++report_.failures_in_hold;
  if (state_.is_at_rest()) ++report_.failures_after_hold;
}

void Machine::signal_locksmith() {
  if (auto* const process = locksmith_.running()) process->look_now();
}

void Machine::kill_locksmith() {
  if (auto* const process = locksmith_.running()) process->stop();
  locksmith_.kill();
}

void Machine::shut_down() {
  if (!power_off_at_) {
    power_off_at_ = shared_.world.now() + prng_.between(tick_interval, seconds(3));
    if (scheduler_.running() != nullptr && prng_.chance(2, 3)) scheduler_.running()->shut_down();
  }
  if (shared_.world.now() >= *power_off_at_) power_off();
}

void Machine::power_off() {
  if (state_.pending) {
    state_.running = *std::exchange(state_.pending, std::nullopt);
    state_.instances.front().is_broken = false;
  }
  kill_locksmith();
  discovery_.kill();
  scheduler_.kill();
  executor_.kill_all();
  state_.is_up = state_.is_shutting_down = false;
  state_.status = {};
  power_off_at_.reset();
  start_at_ = shared_.world.now() + prng_.between(seconds(5), seconds(prng_.chance(1, 4) ? 90 : 25));
}

void Machine::boot() {
  note(shared_.world, state_.name, "boots version " + std::to_string(state_.running.version));
  state_.is_up = true;
  ++state_.boot;
}

void Machine::crash_a_program() {
  if (!state_.is_up) return;
  const std::uint64_t program = prng_.below(4);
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
  // The rules promise nothing about an update that arrives without a drain.
  if (state_.pending && !state_.discovery_file.reason) state_.pending->breaks_after.reset();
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
