#pragma once

#include "rollout/job_executor.hpp"
#include "rollout/locksmith_process.hpp"

namespace conclave::sim::rollout {

/// A machine with the three programs: it boots, restarts programs that have crashed, and shuts down.
class Machine {
 public:
  Machine(EngineWorld& shared, MachineState& state, Oracle& oracle, Report& report);
  ~Machine() { kill_locksmith(); }

  void tick();
  /// Makes locksmithd check the need now, as its signal does.
  void signal_locksmith();

  /// Takes the running update's defect away, as an operator does by hand.
  void repair();
  /// Stops its services for `span`, within a maintenance that lasts a little longer.
  void maintain(Duration span);
  /// Shuts it down cleanly and for good.
  void retire();

  // Faults.
  void crash_a_program(bool only_locksmith = false);
  void cut_power();
  /// Cuts all of its programs, or only one, off from the cluster.
  void partition(Duration span);

  [[nodiscard]] MachineState& state() { return state_; }

 private:
  void kill_locksmith();
  void shut_down();
  void power_off();
  void boot();
  void start_programs();
  void break_when_due();
  void end_defect();
  void kill_everything();

  EngineWorld& shared_;
  MachineState& state_;
  Oracle& oracle_;
  Report& report_;
  Prng prng_;
  JobExecutor executor_;
  Unit<DiscoveryProcess> discovery_;
  Unit<SchedulerProcess> scheduler_;
  Steps steps_;
  Unit<LocksmithProcess> locksmith_;
  Instant start_at_{};  ///< of the machine if it is down, else of its crashed programs
  std::optional<Instant> power_off_at_;
};

}  // namespace conclave::sim::rollout
