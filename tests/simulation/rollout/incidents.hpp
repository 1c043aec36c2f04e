#pragma once

#include <deque>
#include <map>
#include <vector>

#include "core/nemesis.hpp"
#include "rollout/machine.hpp"
#include "rollout/operator_process.hpp"
#include "rollout/stored_fleet.hpp"

namespace conclave::sim::rollout {

/// The longest pause or partition.
inline constexpr Duration incident_span_max = seconds(45);

/// Decides what happens to a fleet: updates, runs, jobs, faults and an operator's commands. Each seed has only some kinds of
/// incidents, so that one kind does not always hide the effects of another.
class Incidents {
 public:
  Incidents(EngineWorld& shared, std::deque<Machine>& machines, OperatorProcess& commands, const StoredFleet& stored,
            Nemesis& nemesis);

  /// Creates the groups and the schedules.
  void set_up();
  /// Without `with_faults`, only the databases, the busy machine's users and the operator go on.
  void tick(bool with_faults);
  /// Resumes all groups, and replaces bad updates and deploys with good ones.
  void end();
  [[nodiscard]] Duration trial() const { return trial_; }

 private:
  enum class Kind : std::uint8_t {
    sickness,
    pause,
    eviction,
    withdrawal,
    crash,
    partition,
    power_cut,
    cluster_faults,
    maintenance,
    switchover,
    lock,
    request,
    closed_window,
  };
  enum class Remedy : std::uint8_t { repair, accept, reboot };

  void draw_faults();
  void release_update();
  void start_run();
  [[nodiscard]] Update draw_update(bool is_bad);
  /// Unlocks machines and opens windows. The commands may fail or take effect late, so it goes by what the cluster has.
  void end_holds(const MachineState& machine);
  /// The operator leaves a machine alone for a while if it can revert the deploy that has broken it.
  [[nodiscard]] bool awaits_revert(const MachineState& machine) const;
  [[nodiscard]] std::optional<Duration> draw_delay();
  /// The operator helps only a machine that an update has broken, so a good update must finish by itself.
  void apply_remedy(Machine& machine);
  void retire_when_due(Machine& machine);
  void swap_roles();
  void inflict(Kind kind, Machine& machine);
  void sicken(MachineState& machine);
  [[nodiscard]] Machine& any_machine() { return machines_[prng_.below(machines_.size())]; }
  /// True once in `interval`, on average.
  [[nodiscard]] bool about_every(Duration interval) {
    return prng_.chance(1, static_cast<std::uint64_t>(interval / tick_interval));
  }

  EngineWorld& shared_;
  std::deque<Machine>& machines_;
  OperatorProcess& commands_;
  const StoredFleet& stored_;
  Nemesis& nemesis_;
  Prng prng_;
  std::vector<Kind> kinds_;
  Duration interval_;  ///< between incidents
  bool has_long_jobs_;
  Remedy remedy_;
  bool forgets_retired_;
  Duration trial_;
  bool has_runs_;
  std::map<std::string, Instant> held_until_;  ///< by machine for a lock, and by group for a closed window
  bool has_ended_ = false;
  std::uint64_t version_ = 0;
};

}  // namespace conclave::sim::rollout
