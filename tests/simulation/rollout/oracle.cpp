#include "rollout/oracle.hpp"

#include "conclave/scheduler_core/schedule.hpp"
#include "rollout/scheduler_process.hpp"

namespace conclave::sim::rollout {

namespace {

bool mentions(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

/// After a failed attempt, a machine names that failure until it may try again.
bool is_backing_off(locksmith::Cause cause) { return cause == locksmith::Cause::drain || cause == locksmith::Cause::need; }

}  // namespace

Oracle::Oracle(EngineWorld& shared, const std::vector<MachineState>& machines, Report& report)
    : shared_(shared),
      machines_(machines),
      report_(report),
      keys_(scheduler_keys()),
      jobs_(keys_),
      regressions_(shared.world, machines, stored_, report),
      trials_(shared.world, machines, stored_, regressions_, report),
      actions_(shared.world, machines, stored_, regressions_, report) {
  for (const MachineState& machine : machines) observed_.emplace(machine.name, Observed());
}

void Oracle::tick() {
  for (const MachineState& machine : machines_)
    if (machine.is_retired) observed_.at(machine.name) = Observed();
  for (const auto& batches = shared_.store.reference(); batches_seen_ < batches.size(); ++batches_seen_)
    for (const test::WatchedEvent& event : batches[batches_seen_].events) apply(event);
  for (const MachineState& machine : machines_) {
    if (machine.is_retired) continue;
    Observed& observed = observed_.at(machine.name);
    watch_services(machine, observed);
    regressions_.watch(machine);
    watch_jobs(machine, observed);
    watch_other_services(machine, observed);
    watch_obstacles(machine, observed);
    trials_.watch(machine);
    actions_.watch(machine);
  }
  actions_.watch_failures();
}

void Oracle::watch_obstacles(const MachineState& machine, const Observed& observed) {
  const std::optional<locksmith::Action>& action = machine.drains_for;
  const bool is_urgent = action ? action->reverts || stored_.urgent_runs.contains(action->run)
                                : machine.has_acted_now || stored_.requested_now.contains(machine.name);
  const bool is_needed = action || machine.pending || stored_.requested.contains(machine.name);
  watch_obstacle(machine, "its group is paused", stored_.paused.contains(machine.group), report_.undone_for_pause);
  watch_obstacle(machine, "it has no slot", !stored_.slot_holders.contains(machine.name), report_.undone_for_eviction);
  watch_obstacle(machine, "it needs no reboot", !is_needed, report_.undone_for_need);
  watch_obstacle(machine, "a service needs it", observed.needed_by_service.length > Duration::zero(), report_.undone_for_service);
  watch_obstacle(machine, "an operator has locked it", stored_.is_held(machine), report_.undone_for_lock);
  watch_obstacle(machine, "it is in maintenance", machine.is_in_maintenance, report_.undone_for_maintenance);
  watch_obstacle(machine, "its window is closed", !is_urgent && stored_.is_window_closed(machine.group, now()),
                 report_.undone_for_window);
  watch_obstacle(machine, "its run has ended", action && !action->reverts && !stored_.is_open(machine.group, action->run),
                 report_.undone_for_end_of_run);
}

/// The drain of one service leaves the other services their traffic, and the scheduler its jobs.
void Oracle::watch_other_services(const MachineState& machine, Observed& observed) {
  const auto is_drained_in_vain = [&](const Instance& instance) {
    return !machine.is_to_drain(instance) && stored_.has_state(machine.name_of(instance), recipes::core::ServiceState::draining);
  };
  const bool is_partial = !machine.drained_service.value_or("").empty();
  const bool drains_more = is_partial && (machine.drains_jobs || std::ranges::any_of(machine.instances, is_drained_in_vain));
  require(observed.drains_too_much.update(drains_more && is_settled(machine)) <= reaction_max,
          [&] { return machine.name + " drains more than the service " + machine.drained_service.value_or(""); });
}

void Oracle::apply(const test::WatchedEvent& event) {
  const auto instance = discovery::instance_name(event.key);
  const bool took_traffic = instance && stored_.takes_traffic(*instance);
  stored_.apply(event);
  if (instance && took_traffic != stored_.takes_traffic(*instance)) {
    note(shared_.world, instance->id, instance->service + (took_traffic ? " loses its traffic" : " gets traffic"));
    if (stored_.has_state(*instance, recipes::core::ServiceState::draining))
      check_drain(*instance);
    else
      (took_traffic ? lost_at_ : returned_at_)[*instance] = now();
  }
  const scheduler::AnyKey key = keys_.parse(event.key);
  if (const auto* assignment = std::get_if<scheduler::AssignKey>(&key); assignment != nullptr && event.is_create())
    check_placement(machine_named(assignment->agent), assignment->job);
  if (const auto* job = std::get_if<scheduler::JobKey>(&key); job != nullptr && !event.deleted) check_job(job->job, event);
}

/// A drain leaves a service its minimum. The record follows the transaction, so an instance that failed between the two still
/// counts. An instance that another reboot has drained never does.
void Oracle::check_drain(const discovery::InstanceName& name) {
  const MachineState& machine = machine_named(host_of(name));
  if (may_have_shrunk(name.service)) return;
  if (returned_at_.at(name) > machine.claim_began) return;  // it was sick when its machine asked
  const auto service_of = [](const Instance& instance) { return instance.service.name; };
  const std::size_t required = std::ranges::find(machine.instances, name.service, service_of)->service.required;
  std::size_t left = stored_.serving_beside(name);
  if (required > 0 && left == required) ++report_.drains_to_minimum;
  for (const auto& [other, at] : lost_at_)
    if (other.service == name.service && at >= machine.claim_began && other != name && !stored_.takes_traffic(other)) ++left;
  require(left >= required, [&] {
    return "the drain of " + machine.name + " leaves " + name.service + " " + std::to_string(left) + " instances; its minimum is " +
           std::to_string(required);
  });
}

/// A machine that a service needs names the service, and no other machine waits for one.
void Oracle::watch_services(const MachineState& machine, Observed& observed) {
  const discovery::InstanceName first = machine.name_of(machine.instances.front());
  if (stored_.takes_traffic(first)) dropped_.erase(first);
  // Only an instance that is lost in the reboot itself, and is not accepted, must stay part of its service.
  if (machine.broken == Defect::vanished_instance &&
      (machine.running.breaks_after || !machine.worked_before.contains(*machine.broken)))
    dropped_.insert(first);
  bool is_needed = false;
  bool is_named = false;
  for (const Instance& instance : machine.instances) {
    if (!instance.passes || machine.is_in_maintenance || !machine.is_to_drain(instance) || !is_short(machine, instance)) continue;
    is_needed = is_needed || !may_have_shrunk(instance.service.name);
    is_named = is_named || mentions(stored_.details[machine.name], "service " + instance.service.name);
  }
  observed.needed_by_service.update(is_needed);
  const locksmith::Cause cause = machine.status.blocked_by;
  const bool waits = machine.pending && !machine.status.need.action && machine.is_at_rest() && is_settled(machine);
  const bool has_other_reason = stored_.paused.contains(machine.group) || cause == locksmith::Cause::frozen ||
                                stored_.is_held(machine) || stored_.is_window_closed(machine.group, now());
  require(observed.service_unnamed.update(waits && is_needed && !is_named && !has_other_reason) <= idle_reaction_max,
          [&] { return machine.name + " does not name the service that needs it: " + machine.status.detail; });
  const bool is_held = machine.status.need.needed && machine.is_at_rest() && is_settled(machine) && stored_.is_held(machine);
  require(observed.hold_unnamed.update(is_held && cause != locksmith::Cause::by_operator && !is_backing_off(cause)) <= reaction_max,
          [&] { return machine.name + " does not say that an operator has locked it: " + machine.status.detail; });
  if (observed.held.update(is_held) == reaction_max) ++report_.waits_for_lock;
  if (observed.service_named.update(waits && is_named) == tick_interval) ++report_.waits_for_service;
  const bool is_in_vain = waits && !is_needed && cause == locksmith::Cause::service && are_all_settled() && dropped_.empty();
  require(observed.blocked_in_vain.update(is_in_vain) <= detection_max + reaction_max,
          [&] { return "the services can spare " + machine.name + ", but it waits: " + machine.status.detail; });
}

/// While a machine waits for a job, it serves and names the job.
void Oracle::watch_jobs(const MachineState& machine, Observed& observed) {
  const std::vector<std::string>& jobs = machine.running_jobs;
  require(jobs.empty() || !machine.discovery_file.reason || !machine.discovery_file.service.empty(),
          [&] { return machine.name + " takes no traffic while job " + jobs.front() + " runs"; });
  // After a restart of its daemon the drain goes on, but the machine must be admitted again, and names what prevents that.
  const bool is_not_admitted =
      machine.status.stage == locksmith::Stage::admitting && machine.status.blocked_by != locksmith::Cause::none;
  const bool waits = machine.drains_jobs && !jobs.empty() && is_settled(machine) && !is_not_admitted;
  const auto is_named = [&](const std::string& job) { return mentions(stored_.details[machine.name], job); };
  require(observed.job_unnamed.update(waits && std::ranges::none_of(jobs, is_named)) <= reaction_max,
          [&] { return machine.name + " does not say that it waits for job " + jobs.front(); });
  if (observed.waiting_for_job.update(waits) == reaction_max) ++report_.waits_for_job;
  const bool takes_jobs = machine.is_up && !machine.drains_jobs && !machine.postpones_reboot && are_all_settled();
  observed.needs_reboot.update(takes_jobs && machine.pending && machine.shows_need_of_reboot());
  const bool is_healthy = machine.status.healthy && !machine.status.regressed;
  observed.needs_none.update(takes_jobs && is_healthy && !machine.pending && !machine.shows_need_of_reboot());
}

/// New jobs prefer healthy machines that need no reboot.
void Oracle::check_placement(const MachineState& chosen, const std::string& job) {
  if (!scheduler::schedule_in_name(job).empty() || job.starts_with(pinned_job_prefix)) return;  // it has only one machine
  if (retried_jobs_.contains(job)) return;  // it avoids the machines on which it has failed
  const auto any = [this](Streak Observed::* streak) {
    return std::ranges::any_of(observed_, [&](const auto& entry) { return (entry.second.*streak).length > reaction_max; });
  };
  if (!any(&Observed::needs_none) || !any(&Observed::needs_reboot)) return;
  ++report_.placements_with_choice;
  require(observed_.at(chosen.name).needs_reboot.length <= reaction_max,
          [&] { return "job " + job + " goes to " + chosen.name + ", which needs a reboot, although another machine needs none"; });
}

/// A scheduled run waits for its rebooting machine. Each schedule has the name of its machine.
void Oracle::check_job(const std::string& job, const test::WatchedEvent& event) {
  const scheduler::JobRecord record = scheduler::job_from_json(event.row.value).value();
  if (!record.failed_on.empty()) retried_jobs_.insert(job);
  open_jobs_.insert(job);
  if (is_final(record.phase)) open_jobs_.erase(job);
  if (scheduler::schedule_in_name(job).empty()) return;
  const MachineState& machine = machine_named(scheduler::schedule_in_name(job));
  if (machine.settled_at > machine.drain_began || !is_settled(machine))
    return;  // its agent may have been unable to announce the reboot
  if (event.is_create() && !machine.is_up) ++report_.runs_due_while_down;
  require(record.phase != scheduler::Phase::dead, [&] { return "the scheduled run " + job + " is given up: " + record.reason; });
}

/// A drain that cannot lead to a reboot or an action is undone within seconds, on the machine and in the cluster.
void Oracle::watch_obstacle(const MachineState& machine, std::string_view what, bool is_present, std::uint64_t& undone) {
  Obstacle& obstacle = observed_.at(machine.name).obstacles[what];
  obstacle.present.update(is_present);
  const bool applies = is_present && machine.is_before_reboot();
  if (std::exchange(obstacle.met_drain, applies && machine.is_drained()) && !machine.is_drained()) ++undone;
  const bool is_ignored = applies && is_settled(machine) && (machine.is_drained() || stored_.shows_drain(machine));
  require(obstacle.ignored.update(is_ignored) <= reaction_max,
          [&] { return machine.name + " stays drained although " + std::string(what); });
}

void Oracle::check_is_cleared(const MachineState& machine, const std::string& deed) const {
  const std::string although = machine.name + " " + deed + " although ";
  for (const auto& obstacle : observed_.at(machine.name).obstacles)
    require(obstacle.second.present.length <= staleness_max, [&] { return although + std::string(obstacle.first); });
  const std::string service = machine.drains_for ? machine.drains_for->service : "";
  for (const Instance& instance : machine.instances)
    require((!service.empty() && service != instance.service.name) || !stored_.takes_traffic(machine.name_of(instance)),
            [&] { return although + instance.service.name + " sends it traffic"; });
  require(!service.empty() || machine.running_jobs.empty(),
          [&] { return although + "job " + machine.running_jobs.front() + " runs"; });
}

void Oracle::check_action(const MachineState& machine, const locksmith::Action& action) {
  const std::string calls = machine.name + " calls " + title_of(action);
  require(machine.discovery_file.drains(action.service), [&] { return calls + " without a drain"; });
  // The revert of a failed `apply` belongs to that call, and has its slot and its drain.
  if (!action.reverts || !actions_.has_apply_failed(machine, action.run)) {
    require(machine.drains_for == action, [&] { return calls + ", but has drained for something else"; });
    check_is_cleared(machine, "acts");
    regressions_.check_action(machine);
  }
  actions_.check_call(machine, action);
  if (!action.reverts) trials_.note_change(machine, action.run);
}

void Oracle::check_release(const MachineState& machine) {
  regressions_.check_release(machine);
  trials_.note_release(machine);
}

void Oracle::check_reboot(const MachineState& machine) {
  ++report_.reboots;
  require(!machine.drains_for, [&] { return machine.name + " reboots, but has drained for an action"; });
  check_is_cleared(machine, "reboots");
  for (const Instance& instance : machine.instances) {
    if (machine.should_serve(instance) && !instance.passes && is_short(machine, instance)) ++report_.sick_reboots;
    if (instance.service.name == neglected_service) ++report_.reboots_with_old_failure;
  }
  if (machine.role == "primary") ++report_.reboots_of_primary;
  regressions_.check_reboot(machine);
  actions_.note_reboot(machine);
}

std::string Oracle::unfinished() const {
  std::string text;
  for (const MachineState& machine : machines_) {
    if (machine.is_retired) continue;
    const auto serves = [&](const Instance& instance) {
      return stored_.takes_traffic(machine.name_of(instance)) == machine.should_serve(instance);
    };
    const bool is_done =
        !machine.pending && machine.is_at_rest() && !machine.is_drained() && !machine.status.regressed && !machine.postpones_reboot;
    const bool has_keys =
        stored_.shows_drain(machine) || stored_.slot_holders.contains(machine.name) || stored_.requested.contains(machine.name);
    text += actions_.unfinished(machine);
    if (is_done && !has_keys && std::ranges::all_of(machine.instances, serves)) continue;
    text += "\n  " + machine.name + " is " + std::string(name_of(machine.status.stage)) + ": " + machine.status.detail;
  }
  for (const std::string& job : open_jobs_) text += "\n  job " + job + " has not ended";
  return text;
}

bool Oracle::is_short(const MachineState& machine, const Instance& instance) const {
  return stored_.serving_beside(machine.name_of(instance)) < instance.service.required;
}

bool Oracle::may_have_shrunk(const std::string& service) const {
  return std::ranges::count(dropped_, service, &discovery::InstanceName::service) > 0;
}

const MachineState& Oracle::machine_named(std::string_view name) const {
  const auto found = std::ranges::find(machines_, name, &MachineState::name);
  require(found != machines_.end(), [&] { return "there is no machine " + std::string(name); });
  return *found;
}

bool Oracle::are_all_settled() const {
  return std::ranges::all_of(machines_, [this](const MachineState& machine) { return is_settled(machine); });
}

}  // namespace conclave::sim::rollout
