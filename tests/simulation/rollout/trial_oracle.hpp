#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "rollout/regression_oracle.hpp"

namespace conclave::sim::rollout {

/// Checks that the first machine of a rollout goes alone until it has worked for the whole trial. Any machine that has taken the
/// change and worked for that long proves it, so the oracle never waits longer than a daemon must. Its functions throw Violation.
class TrialOracle {
 public:
  TrialOracle(World& world, const std::vector<MachineState>& machines, const StoredFleet& stored,
              const RegressionOracle& regressions, Report& report)
      : world_(world), machines_(machines), stored_(stored), regressions_(regressions), report_(report) {}

  /// Call it at each tick for each machine that is not retired.
  void watch(const MachineState& machine);
  /// `is_first_drain`: of this attempt.
  void check_drain(const MachineState& machine, bool is_first_drain);
  /// The machine takes the change of this run, or with zero its pending update.
  void note_change(const MachineState& machine, locksmith::RunId rollout) { observed_[machine.name].changes.insert(rollout); }
  void note_release(const MachineState& machine);

 private:
  /// A machine's time in service with a change.
  struct Serving {
    Instant began;
    Instant works_since;
    bool holds_others_back = false;
    bool has_failed = false;
  };
  struct Observed {
    std::optional<locksmith::RunId> goes_first;  ///< from its drain until it releases or loses its slot
    std::set<locksmith::RunId> changes;          ///< of the present attempt
    std::map<locksmith::RunId, Serving> unproven;
  };

  [[nodiscard]] bool is_first(const MachineState& machine, locksmith::RunId rollout);

  World& world_;
  const std::vector<MachineState>& machines_;
  const StoredFleet& stored_;
  const RegressionOracle& regressions_;
  Report& report_;
  std::map<std::string, Observed> observed_;
  /// For each group and rollout, the start of the latest service that has lasted for a trial.
  std::map<std::pair<std::string, locksmith::RunId>, Instant> proven_;
};

}  // namespace conclave::sim::rollout
