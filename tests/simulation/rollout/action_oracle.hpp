#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "rollout/regression_oracle.hpp"

namespace conclave::sim::rollout {

/// Checks which calls of an action a run leads to, and that a run fails only for a cause. It goes by the calls that the machines
/// have really seen. Its functions throw Violation.
class ActionOracle {
 public:
  ActionOracle(World& world, const std::vector<MachineState>& machines, const StoredFleet& stored,
               const RegressionOracle& regressions, Report& report)
      : world_(world), machines_(machines), stored_(stored), regressions_(regressions), report_(report) {}

  /// Call it at each tick for each machine that is not retired.
  void watch(const MachineState& machine);
  /// Call it at each tick, after watch().
  void watch_failures();
  void check_call(const MachineState& machine, const locksmith::Action& action);
  void note_exit(const MachineState& machine, const locksmith::Action& action, bool ok);
  void note_refusal(const locksmith::Action& action);
  void note_reboot(const MachineState& machine);

  /// It has exited with an error, or was interrupted.
  [[nodiscard]] bool has_apply_failed(const MachineState& machine, locksmith::RunId run) const;
  [[nodiscard]] bool has_applied(const MachineState& machine, locksmith::RunId run) const { return find(machine, run) != nullptr; }
  [[nodiscard]] bool has_reverted(const MachineState& machine, locksmith::RunId run) const;
  /// A line for each call or result that the machine still owes.
  [[nodiscard]] std::string unfinished(const MachineState& machine) const;

 private:
  /// What one machine has done in one run, from its `apply` on.
  struct Calls {
    Instant applied_at{};
    std::uint64_t version = 0;
    std::uint64_t accept_commands = 0;  ///< before `apply`
    bool is_suspect = true;             ///< the machine was well before, and has had no other change since
    bool has_succeeded = false;
    bool must_revert = false;
    bool has_reverted = false;
    Streak failed{};  ///< while the machine can report it
  };

  [[nodiscard]] const Calls* find(const MachineState& machine, locksmith::RunId run) const;
  void check_apply(const MachineState& machine, const locksmith::Action& action);
  void check_revert(const MachineState& machine, const locksmith::Action& action);

  World& world_;
  const std::vector<MachineState>& machines_;
  const StoredFleet& stored_;
  const RegressionOracle& regressions_;
  Report& report_;
  std::map<std::string, std::map<locksmith::RunId, Calls>> calls_;
  std::set<std::pair<locksmith::RunId, std::string>> may_revert_;  ///< with the machine that has a cause
  std::set<locksmith::RunId> may_fail_;
  std::set<locksmith::RunId> failed_;
};

}  // namespace conclave::sim::rollout
