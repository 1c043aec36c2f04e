#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/engine_world.hpp"
#include "rollout/action_oracle.hpp"
#include "rollout/regression_oracle.hpp"
#include "rollout/report.hpp"
#include "rollout/stored_fleet.hpp"
#include "rollout/trial_oracle.hpp"
#include "scheduler/scheduler_oracle.hpp"

namespace conclave::sim::rollout {

/// Checks the rules of a rollout against the machines and the cluster's history, without any of the product's decision functions.
/// Its functions throw Violation.
///
/// A rule that forbids a drain or a reboot holds under all faults. A rule with a time limit counts only the time in which the
/// machine is settled, because a program that is dead or cut off cannot react.
class Oracle {
 public:
  Oracle(EngineWorld& shared, const std::vector<MachineState>& machines, Report& report);

  /// Call it at each tick, before the machines advance.
  void tick();
  /// locksmithd asks for the reboot now.
  void check_reboot(const MachineState& machine);
  /// It calls the action now.
  void check_action(const MachineState& machine, const locksmith::Action& action);
  void check_release(const MachineState& machine);

  /// What keeps the fleet from being updated, serving and idle; empty if nothing does.
  [[nodiscard]] std::string unfinished() const;
  [[nodiscard]] SchedulerOracle& jobs() { return jobs_; }
  [[nodiscard]] RegressionOracle& regressions() { return regressions_; }
  [[nodiscard]] TrialOracle& trials() { return trials_; }
  [[nodiscard]] ActionOracle& actions() { return actions_; }
  [[nodiscard]] const StoredFleet& stored() const { return stored_; }

 private:
  /// A reason for which a drain cannot lead to a reboot or an action.
  struct Obstacle {
    Streak present;
    Streak ignored;
    bool met_drain = false;
  };
  struct Observed {
    std::map<std::string_view, Obstacle> obstacles;
    Streak needed_by_service, service_named, service_unnamed, blocked_in_vain;
    Streak waiting_for_job, job_unnamed, needs_reboot, needs_none;
    Streak drains_too_much, held, hold_unnamed;
  };

  void apply(const test::WatchedEvent& event);
  void check_drain(const discovery::InstanceName& name);
  void check_placement(const MachineState& chosen, const std::string& job);
  void check_job(const std::string& job, const test::WatchedEvent& event);
  void watch_services(const MachineState& machine, Observed& observed);
  void watch_jobs(const MachineState& machine, Observed& observed);
  void watch_other_services(const MachineState& machine, Observed& observed);
  void watch_obstacles(const MachineState& machine, const Observed& observed);
  /// What a reboot and an action both require. `deed` is "reboots" or "acts".
  void check_is_cleared(const MachineState& machine, const std::string& deed) const;
  void watch_obstacle(const MachineState& machine, std::string_view what, bool is_present, std::uint64_t& undone);

  /// Whether the other instances of its service are too few.
  [[nodiscard]] bool is_short(const MachineState& machine, const Instance& instance) const;
  /// Whether an instance has vanished that may have left its service, whose minimum is then not known.
  [[nodiscard]] bool may_have_shrunk(const std::string& service) const;
  [[nodiscard]] const MachineState& machine_named(std::string_view name) const;
  [[nodiscard]] bool is_settled(const MachineState& machine) const { return machine.is_settled(now()); }
  [[nodiscard]] bool are_all_settled() const;
  [[nodiscard]] Instant now() const { return shared_.world.now(); }

  EngineWorld& shared_;
  const std::vector<MachineState>& machines_;
  Report& report_;
  scheduler::Keys keys_;
  SchedulerOracle jobs_;
  StoredFleet stored_;
  RegressionOracle regressions_;
  TrialOracle trials_;
  ActionOracle actions_;
  std::size_t batches_seen_ = 0;
  std::map<std::string, Observed> observed_;
  std::map<discovery::InstanceName, Instant> lost_at_;      ///< when it last stopped taking traffic without a drain
  std::map<discovery::InstanceName, Instant> returned_at_;  ///< when it last began to take traffic
  std::set<discovery::InstanceName> dropped_;               ///< see may_have_shrunk()
  std::set<std::string> open_jobs_;
  std::set<std::string> retried_jobs_;
};

}  // namespace conclave::sim::rollout
