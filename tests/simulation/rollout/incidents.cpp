#include "rollout/incidents.hpp"

#include <set>

namespace conclave::sim::rollout {

Incidents::Incidents(EngineWorld& shared, std::deque<Machine>& machines, OperatorProcess& commands, Nemesis& nemesis)
    : shared_(shared),
      machines_(machines),
      commands_(commands),
      nemesis_(nemesis),
      prng_(shared.world.stream(8998)),
      kinds_{Kind::sickness, Kind::sickness,  Kind::pause,     Kind::eviction,      Kind::withdrawal,
             Kind::crash,    Kind::partition, Kind::power_cut, Kind::cluster_faults},
      interval_(prng_.between(seconds(20), seconds(150))),
      has_long_jobs_(prng_.chance(2, 3)) {
  prng_.shuffle(kinds_);
  kinds_.resize(prng_.between(2, kinds_.size()));
}

void Incidents::set_up() {
  std::set<std::string> groups;
  for (Machine& machine : machines_) {
    commands_.add_schedule(machine.state());
    if (!groups.insert(machine.state().group).second) continue;
    locksmith::Policy policy;
    if (prng_.chance(1, 4)) policy.slots.number = 2;
    if (prng_.chance(1, 4)) policy.order = locksmith::Order::priority;
    if (prng_.chance(1, 4)) policy.unhealthy_max = locksmith::Amount{};
    commands_.set_policy(machine.state().group, policy);
  }
}

void Incidents::tick() {
  const bool is_updated = std::ranges::none_of(machines_, [](Machine& machine) { return machine.state().pending.has_value(); });
  if (about_every(seconds(is_updated ? 20 : 600))) release_update();
  if (about_every(seconds(20))) commands_.submit_job(seconds(prng_.between(1, has_long_jobs_ && prng_.chance(1, 2) ? 150 : 5)));
  if (about_every(seconds(200))) repair_held_machines();
  const auto any_kind = [this] { return kinds_[prng_.below(kinds_.size())]; };
  if (about_every(interval_)) {
    Machine& machine = any_machine();
    inflict(any_kind(), machine);
  }
  // A drain is short, and most rules are about it.
  for (Machine& machine : machines_)
    if (machine.state().is_drained() && machine.state().is_before_reboot() && about_every(interval_ / 2))
      inflict(any_kind(), machine);
}

void Incidents::release_update() {
  Update update{++version_};
  if (prng_.chance(1, 2))
    update.breaks_after = prng_.chance(1, 3) ? prng_.between(seconds(0), seconds(25)) : prng_.between(seconds(25), seconds(70));
  note(shared_.world, "operator", "releases version " + std::to_string(version_) + (update.breaks_after ? ", which is bad" : ""));
  const bool at_once = prng_.chance(2, 3);
  for (Machine& machine : machines_) {
    machine.state().pending = update;
    if (at_once) machine.signal_locksmith();
  }
}

void Incidents::inflict(Kind kind, Machine& machine) {
  World& world = shared_.world;
  MachineState& state = machine.state();
  const Duration span = prng_.between(seconds(1), incident_span_max);
  switch (kind) {
    case Kind::sickness:
      for (Machine& other : machines_)
        if (prng_.chance(1, 2)) sicken(other.state());
      return;
    case Kind::pause:
      note(world, "operator", "pauses " + state.group);
      commands_.set_paused(state.group, true);
      return world.after(span, "resume", [this, &state] { commands_.set_paused(state.group, false); });
    case Kind::eviction: note(world, "operator", "evicts " + state.name); return commands_.evict(state);
    case Kind::withdrawal: note(world, state.name, "needs no reboot any more"); return state.pending.reset();
    case Kind::crash: return machine.crash_a_program();
    case Kind::partition: return machine.partition(span);
    case Kind::power_cut: return machine.cut_power();
    case Kind::cluster_faults:
      note(world, "cluster", "has faults for " + std::to_string(span / 2 / seconds(1)) + " s");
      for (Machine& other : machines_) other.state().disturb_until(world.now() + span / 2 + shared_.swarm.fault_lasts_max);
      return nemesis_.start(world.now() + span / 2);
  }
}

void Incidents::sicken(MachineState& machine) {
  Instance& instance = machine.instances[prng_.below(machine.instances.size())];
  const Duration span = prng_.between(seconds(1), 2 * incident_span_max);
  note(shared_.world, machine.name, instance.service.name + " is sick for " + std::to_string(span / seconds(1)) + " s");
  instance.sick_until = shared_.world.now() + span;
}

void Incidents::repair_held_machines() {
  for (Machine& machine : machines_) {
    MachineState& state = machine.state();
    if (!state.instances.front().is_broken || state.status.stage != locksmith::Stage::verifying) continue;
    note(shared_.world, "operator", "repairs " + state.name);
    state.running.breaks_after.reset();
    state.instances.front().is_broken = false;
  }
}

void Incidents::end() {
  const Update fix{++version_};
  note(shared_.world, "operator", "releases the last version");
  for (Machine& machine : machines_) {
    MachineState& state = machine.state();
    if (state.pending || state.running.breaks_after) state.pending = fix;
    commands_.set_paused(state.group, false);
  }
}

}  // namespace conclave::sim::rollout
