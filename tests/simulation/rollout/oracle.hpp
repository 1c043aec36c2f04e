#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/engine_world.hpp"
#include "rollout/report.hpp"
#include "rollout/stored_fleet.hpp"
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
  /// locksmithd declares the reboot a success now.
  void check_release(const MachineState& machine);

  /// What keeps the fleet from being updated, serving and idle; empty if nothing does.
  [[nodiscard]] std::string unfinished() const;
  [[nodiscard]] SchedulerOracle& jobs() { return jobs_; }

 private:
  /// For how long a condition has held at every tick.
  struct Streak {
    Duration length{};
    Duration update(bool holds) { return length = holds ? length + tick_interval : Duration::zero(); }
  };
  /// A reason for which a drain cannot lead to a reboot.
  struct Obstacle {
    Streak present;
    Streak ignored;
    bool met_drain = false;
  };
  struct Observed {
    std::map<std::string_view, Obstacle> obstacles;
    Streak needed_by_service, service_named, service_unnamed, blocked_in_vain;
    Streak broken, broken_in_service, well_at_rest, held_back;
    Streak waiting_for_job, job_unnamed, needs_reboot, needs_none;
    bool stops_group = false;  ///< it has had the time to report that its update broke an instance
    bool may_get_fix = false;  ///< it failed recently, so it may reboot although its group is stopped
  };

  void apply(const test::WatchedEvent& event);
  void check_drain(const discovery::InstanceName& name);
  void check_placement(const MachineState& chosen, const std::string& job);
  void check_job(const std::string& job, const test::WatchedEvent& event);
  void watch_services(const MachineState& machine, Observed& observed);
  void watch_update(const MachineState& machine, Observed& observed);
  void watch_jobs(const MachineState& machine, Observed& observed);
  void watch_obstacle(const MachineState& machine, std::string_view what, bool is_present, std::uint64_t& undone);

  /// Whether the other instances of its service are too few.
  [[nodiscard]] bool is_short(const MachineState& machine, const Instance& instance) const;
  [[nodiscard]] const MachineState* stopper_of(const MachineState& machine) const;
  [[nodiscard]] const MachineState& machine_named(std::string_view name) const;
  [[nodiscard]] bool is_settled(const MachineState& machine) const { return now() >= machine.settled_at; }
  [[nodiscard]] bool are_all_settled() const;
  [[nodiscard]] Instant now() const { return shared_.world.now(); }

  EngineWorld& shared_;
  const std::vector<MachineState>& machines_;
  Report& report_;
  scheduler::Keys keys_;
  SchedulerOracle jobs_;
  StoredFleet stored_;
  std::size_t batches_seen_ = 0;
  std::map<std::string, Observed> observed_;
  std::map<discovery::InstanceName, Instant> lost_at_;      ///< when it last stopped taking traffic without a drain
  std::map<discovery::InstanceName, Instant> returned_at_;  ///< when it last began to take traffic
  std::set<std::string> open_jobs_;
};

}  // namespace conclave::sim::rollout
