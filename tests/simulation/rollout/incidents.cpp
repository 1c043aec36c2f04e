#include "rollout/incidents.hpp"

#include <set>

#include "rollout/deploy.hpp"
#include "rollout/time_limits.hpp"

namespace conclave::sim::rollout {

Incidents::Incidents(EngineWorld& shared, std::deque<Machine>& machines, OperatorProcess& commands, const StoredFleet& stored,
                     Nemesis& nemesis)
    : shared_(shared),
      machines_(machines),
      commands_(commands),
      stored_(stored),
      nemesis_(nemesis),
      prng_(shared.world.stream(8998)),
      kinds_{Kind::sickness,   Kind::sickness,  Kind::pause,     Kind::eviction,       Kind::withdrawal,
             Kind::crash,      Kind::partition, Kind::power_cut, Kind::cluster_faults, Kind::maintenance,
             Kind::switchover, Kind::lock,      Kind::request,   Kind::closed_window},
      interval_(prng_.between(seconds(20), seconds(150))),
      has_long_jobs_(prng_.chance(2, 3)),
      remedy_(static_cast<Remedy>(prng_.below(3))),
      forgets_retired_(prng_.chance(1, 2)),
      trial_(prng_.chance(1, 2) ? Duration::zero() : draw_trial(prng_)),
      has_runs_(prng_.chance(2, 5)) {
  prng_.shuffle(kinds_);
  kinds_.resize(prng_.between(2, kinds_.size()));
}

void Incidents::set_up() {
  // With unhealthy_max=0, an old failure or a machine that is not forgotten rightly stops the group for ever.
  const bool can_be_strict = std::ranges::none_of(machines_, [this](Machine& machine) {
    return machine.state().instances.back().service.name == neglected_service || (machine.state().may_retire && !forgets_retired_);
  });
  std::set<std::string> groups;
  for (Machine& machine : machines_) {
    if (!machine.state().may_retire) commands_.add_schedule(machine.state());
    if (has_runs_) machine.state().failure_pause = std::chrono::minutes(2);
    if (!groups.insert(machine.state().group).second) continue;
    locksmith::Policy policy;
    policy.trial = std::chrono::duration_cast<milliseconds>(trial_);
    if (prng_.chance(1, 4)) policy.slots.number = 2;
    if (prng_.chance(1, 4)) policy.order = locksmith::Order::priority;
    if (prng_.chance(1, 4)) policy.spacing = seconds(20);
    if (prng_.chance(1, 2))
      policy.unhealthy_max =
          locksmith::Amount{locksmith::Amount::Kind::absolute, can_be_strict && prng_.chance(1, 2) ? 0 : machines_.size()};
    commands_.set_policy(machine.state().group, policy);
  }
}

void Incidents::tick(bool with_faults) {
  if (with_faults) draw_faults();
  const auto runs = [this](const char* role) {
    return std::ranges::any_of(machines_,
                               [role](Machine& machine) { return machine.state().is_up && machine.state().role == role; });
  };
  if (runs("replica") && !runs("primary")) swap_roles();
  for (Machine& machine : machines_) {
    const MachineState& state = machine.state();
    if (state.is_busy && state.pending && shared_.world.now().time_since_epoch() % seconds(30) < tick_interval)
      commands_.submit_job(seconds(80), state.name);
    if (state.broken && !awaits_revert(state) && about_every(seconds(has_ended_ ? 30 : 200))) apply_remedy(machine);
    end_holds(state);
    if (state.is_blamed_for_crashes() && about_every(seconds(60))) commands_.accept(machine.state());
    // A kernel that dies during the drain returns without its update, and the daemon then asks for the operator.
    if (state.update_missed_in_drain && state.status.blocked_by == locksmith::Cause::need && about_every(seconds(60)))
      commands_.request_reboot(state);
    if (state.may_retire) retire_when_due(machine);
  }
}

void Incidents::draw_faults() {
  const bool is_updated = std::ranges::none_of(machines_, [](Machine& machine) { return machine.state().pending.has_value(); });
  if (about_every(seconds(!is_updated ? 600 : has_runs_ ? 300 : 20))) release_update();
  if (has_runs_ && about_every(seconds(60))) start_run();
  if (about_every(seconds(20))) commands_.submit_job(seconds(prng_.between(1, has_long_jobs_ && prng_.chance(1, 2) ? 150 : 5)));
  const auto any_kind = [this] { return kinds_[prng_.below(kinds_.size())]; };
  if (about_every(interval_)) {
    Machine& machine = any_machine();
    inflict(any_kind(), machine);
  }
  // A drain is short, and most rules are about it.
  for (Machine& machine : machines_)
    if (machine.state().is_drained() && machine.state().is_before_reboot() && about_every(interval_ / 2))
      inflict(any_kind(), machine);
  for (Machine& machine : machines_) {
    if (!machine.state().is_acting || !about_every(seconds(50))) continue;
    if (prng_.chance(1, 2))
      machine.crash_a_program(true);
    else
      machine.cut_power();
  }
}

void Incidents::end_holds(const MachineState& machine) {
  const Instant now = shared_.world.now();
  if (now.time_since_epoch() % seconds(5) >= tick_interval) return;
  if (stored_.locked.contains(machine.name) && now >= held_until_[machine.name]) commands_.unlock(machine);
  if (stored_.is_window_closed(machine.group, now) && now >= held_until_[machine.group])
    commands_.set_window_end(machine.group, std::nullopt);
}

bool Incidents::awaits_revert(const MachineState& machine) const {
  const auto result = stored_.results.find(machine.name);
  const bool may_revert = result != stored_.results.end() && result->second.progress < locksmith::Progress::reverted;
  return may_revert && machine.deploys.contains(std::to_string(machine.running.version)) && machine.is_up &&
         !machine.is_gate_closed &&
         shared_.world.now() < std::max(machine.serving_since, machine.drain_ended) + std::chrono::minutes(5);
}

std::optional<Duration> Incidents::draw_delay() {
  if (prng_.chance(1, 8)) return std::nullopt;
  if (prng_.chance(1, 5)) return prng_.between(Duration::zero(), hold_under_traffic);
  if (trial_ > Duration::zero() && prng_.chance(2, 3)) return hold_under_traffic + prng_.between(Duration::zero(), trial_);
  // The next machine takes the slot, drains and reboots within seconds of the release.
  return hold_under_traffic + prng_.between(Duration::zero(), seconds(prng_.chance(3, 4) ? 25 : 120));
}

Update Incidents::draw_update(bool is_bad) {
  Update update{++version_};
  if (is_bad) {
    update.defect = static_cast<Defect>(prng_.below(defect_count));
    update.breaks_after = draw_delay();
  }
  return update;
}

void Incidents::start_run() {
  const Deploy deploy = draw_deploy(prng_, draw_update(prng_.chance(1, 3)), prng_.chance(1, 6));
  const std::string group = any_machine().state().group;
  locksmith::Run run;
  run.action.argument = std::to_string(deploy.update.version);
  // Most machines lack `single`, and refuse the run.
  if (prng_.chance(1, 2)) run.action.service = prng_.chance(1, 10) ? "single" : "web";
  run.ignores_windows = prng_.chance(1, 3);
  for (Machine& machine : machines_) {
    MachineState& state = machine.state();
    state.deploys[run.action.argument] = deploy;
    if (state.group == group && !state.may_retire && prng_.chance(9, 10)) run.machines.push_back(state.name);
  }
  note(shared_.world, "operator", "tries to run in " + group + " " + describe(deploy));
  commands_.start_run(group, std::move(run));
}

void Incidents::release_update() {
  const Update update = draw_update(prng_.chance(2, 3));
  note(shared_.world, "operator", "releases version " + std::to_string(version_) + (update.defect ? ", which is bad" : ""));
  const bool at_once = prng_.chance(2, 3);
  for (Machine& machine : machines_) {
    if (!machine.state().is_retired) machine.state().install(update, shared_.world.now());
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
    case Kind::withdrawal:
      note(world, state.name, "needs no reboot and no action any more");
      if (has_runs_) commands_.cancel_run(state.group);
      return state.pending.reset();
    case Kind::lock:
      if (!state.is_up) return;
      note(world, "operator", "locks " + state.name);
      held_until_[state.name] = world.now() + 2 * span;
      return commands_.lock(state);
    case Kind::request:
      note(world, "operator", "requests a reboot of " + state.name + ", and withdraws that soon");
      commands_.request_reboot(state, prng_.chance(1, 3));
      return world.after(span, "cancel", [this, &state] { commands_.cancel_request(state); });
    case Kind::closed_window:
      note(world, "operator", "gives " + state.group + " a window that is about to close");
      held_until_[state.group] = world.now() + 3 * span;
      return commands_.set_window_end(state.group, world.now() + prng_.between(seconds(1), seconds(10)));
    case Kind::crash: return machine.crash_a_program();
    case Kind::partition: return machine.partition(span);
    case Kind::power_cut: return machine.cut_power();
    case Kind::maintenance: return machine.maintain(span);
    case Kind::switchover: return swap_roles();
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

void Incidents::swap_roles() {
  for (Machine& machine : machines_) {
    MachineState& state = machine.state();
    if (state.role.empty()) continue;
    state.role = state.role == "primary" ? "replica" : "primary";
    state.changes_role_until = shared_.world.now() + detection_max;
    note(shared_.world, state.name, "becomes the " + state.role);
  }
}

void Incidents::retire_when_due(Machine& machine) {
  const MachineState& state = machine.state();
  if (state.is_retired && forgets_retired_ && about_every(seconds(60))) commands_.forget(state);
  // Its daemon must be able to say that it leaves on purpose.
  const bool is_well = state.is_settled(shared_.world.now()) && !state.broken && !state.status.regressed;
  if (!state.is_retired && state.boot > 1 && state.status.stage == locksmith::Stage::idle && state.is_up && is_well &&
      about_every(seconds(20)))
    machine.retire();
}

void Incidents::apply_remedy(Machine& machine) {
  MachineState& state = machine.state();
  const bool is_dead = state.broken == Defect::dead_machine;
  if (remedy_ == Remedy::accept && !state.is_accepted && (!is_dead || state.died_at_rest)) {
    note(shared_.world, "operator", "accepts " + state.name);
    commands_.accept(state);
    // A defect that is no regression leaves nothing to accept.
    if (state.status.regressed || (state.is_up && !state.is_at_rest()) || prng_.chance(2, 3)) return;
  }
  // No fix arrives by a reboot if the machine is dead, or if its services cannot be shown to spare it.
  if (remedy_ == Remedy::repair || is_dead || state.is_gate_closed) return machine.repair();
  // `accept` does not lift unhealthy_max, so two unhealthy machines hold each other back.
  const auto is_broken_too = [&](Machine& other) {
    return &other != &machine && other.state().group == state.group && other.state().broken;
  };
  if (has_ended_ && state.is_accepted && state.status.blocked_by == locksmith::Cause::frozen &&
      std::ranges::any_of(machines_, is_broken_too))
    return machine.repair();
  if (remedy_ != Remedy::reboot || !state.is_up || (state.is_drained() && state.drained_in_boot == state.boot)) return;
  note(shared_.world, "operator", "installs a fix on " + state.name + " and requests a reboot");
  Update fix = !has_ended_ && prng_.chance(1, 2) ? state.running : Update{};  // it may not help
  fix.version = ++version_;
  state.install(fix, shared_.world.now());
  commands_.request_reboot(state);
}

void Incidents::end() {
  has_ended_ = true;
  const Update fix{++version_};
  note(shared_.world, "operator", "releases the last version");
  for (Machine& machine : machines_) {
    MachineState& state = machine.state();
    if (!state.is_retired && (state.pending || state.running.defect)) state.install(fix, shared_.world.now());
    for (auto& [argument, deploy] : state.deploys) deploy.update.defect.reset();
    commands_.set_paused(state.group, false);
  }
}

}  // namespace conclave::sim::rollout
