#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rollout/report.hpp"
#include "rollout/stored_fleet.hpp"
#include "rollout/time_limits.hpp"

namespace conclave::sim::rollout {

/// Checks that a group stops when an update has broken something, and for nothing else. It goes by what is really broken, never by
/// what a daemon has concluded. Its functions throw Violation.
class RegressionOracle {
 public:
  RegressionOracle(World& world, const std::vector<MachineState>& machines, const StoredFleet& stored, Report& report);

  /// Call it at each tick for each machine that is not retired.
  void watch(const MachineState& machine);
  void check_drain(const MachineState& machine);
  void check_reboot(const MachineState& machine);
  void check_action(const MachineState& machine) const { check_not_stopped(machine, machine.drain_ended, "acts"); }
  void check_release(const MachineState& machine) const;

  /// For how long something has visibly been broken that worked before the drain.
  [[nodiscard]] Duration regressed_for(const MachineState& machine) const { return observed_.at(machine.name).regressed.length; }
  /// Its daemon has had the time to be sure of that.
  [[nodiscard]] bool must_be_regressed(const MachineState& machine) const { return observed_.at(machine.name).has_reported; }
  [[nodiscard]] bool may_be_regressed(const MachineState& machine) const { return observed_.at(machine.name).may_be_regressed; }

 private:
  struct Observed {
    Streak regressed, regressed_in_service, well_at_rest, held_back, frozen_in_vain;
    Instant without_slot_at{};
    std::uint64_t slot_boot = 0;        ///< in which it took its latest slot
    std::optional<Instant> shown_at{};  ///< from then on, a fresh report would have named its regression
    bool has_reported = false;          ///< it has had the time to report its regression without being asked
    bool may_be_regressed = false;      ///< something failed recently that its daemon cannot tell from a regression
  };

  void watch_regression(const MachineState& machine, Observed& observed);
  void watch_blame(const MachineState& machine, Observed& observed);
  /// The other machine whose regression must stop `machine`, if that asks for reports at `asked_at` or later.
  [[nodiscard]] const MachineState* stopper_of(const MachineState& machine, Instant asked_at) const;
  void check_not_stopped(const MachineState& machine, Instant asked_at, const std::string& action) const;

  World& world_;
  const std::vector<MachineState>& machines_;
  const StoredFleet& stored_;
  Report& report_;
  std::map<std::string, Observed> observed_;
};

}  // namespace conclave::sim::rollout
