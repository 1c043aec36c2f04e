#pragma once

#include <deque>
#include <vector>

#include "core/nemesis.hpp"
#include "rollout/machine.hpp"
#include "rollout/operator_process.hpp"

namespace conclave::sim::rollout {

/// The longest pause or partition.
inline constexpr Duration incident_span_max = seconds(45);

/// Decides what happens to a fleet: updates, jobs, faults and an operator's commands. Each seed has only some kinds of incidents,
/// so that one kind does not always hide the effects of another.
class Incidents {
 public:
  Incidents(EngineWorld& shared, std::deque<Machine>& machines, OperatorProcess& commands, Nemesis& nemesis);

  /// Creates the groups and the schedules.
  void set_up();
  void tick();
  /// Resumes all groups, and replaces bad updates with a good one.
  void end();
  /// Repairs the machines that an update broke during their hold. The others must get their fix by a reboot.
  void repair_held_machines();

 private:
  enum class Kind : std::uint8_t { sickness, pause, eviction, withdrawal, crash, partition, power_cut, cluster_faults };

  void release_update();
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
  Nemesis& nemesis_;
  Prng prng_;
  std::vector<Kind> kinds_;
  Duration interval_;  ///< between incidents
  bool has_long_jobs_;
  std::uint64_t version_ = 0;
};

}  // namespace conclave::sim::rollout
