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
  /// Without `with_faults`, only the databases, the busy machine's users and the operator go on.
  void tick(bool with_faults);
  /// Resumes all groups, and replaces bad updates with a good one.
  void end();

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
    switchover
  };
  enum class Remedy : std::uint8_t { repair, accept, reboot };

  void draw_faults();
  void release_update();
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
  Nemesis& nemesis_;
  Prng prng_;
  std::vector<Kind> kinds_;
  Duration interval_;  ///< between incidents
  bool has_long_jobs_;
  Remedy remedy_;
  bool forgets_retired_;
  bool has_ended_ = false;
  std::uint64_t version_ = 0;
};

}  // namespace conclave::sim::rollout
