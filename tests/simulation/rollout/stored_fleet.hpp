#pragma once

#include <map>
#include <set>
#include <string>

#include "conclave/locksmith_core/run.hpp"
#include "conclave/test/watch_checker.hpp"
#include "rollout/machine_state.hpp"

namespace conclave::sim::rollout {

/// What the cluster holds about reboots and services, built from the events that its members apply.
struct StoredFleet {
  std::map<discovery::InstanceName, recipes::core::ServiceState> instances;
  std::set<std::string> claims;                ///< machines
  std::set<std::string> slot_holders;          ///< machines
  std::set<std::string> paused;                ///< groups
  std::set<std::string> strict;                ///< groups with unhealthy_max=0
  std::set<std::string> requested;             ///< machines, by `need-reboot`
  std::map<std::string, std::string> details;  ///< of each machine's presence
  std::set<std::string> requested_now;         ///< machines, by `need-reboot --now`
  std::map<std::string, std::string> locked;   ///< for each machine whose slot is an operator's, the boot in which it was taken
  std::map<std::string, locksmith::Policy> policies;      ///< by group
  std::map<std::string, locksmith::Run> runs;             ///< each group's latest
  std::map<std::string, locksmith::RunFailure> failures;  ///< each group's latest
  std::map<std::string, locksmith::RunResult> results;    ///< each machine's latest
  std::set<locksmith::RunId> urgent_runs;                 ///< that have `--now`

  void apply(const test::WatchedEvent& event);

  [[nodiscard]] bool has_state(const discovery::InstanceName& name, recipes::core::ServiceState state) const;
  [[nodiscard]] bool takes_traffic(const discovery::InstanceName& name) const {
    return has_state(name, recipes::core::ServiceState::up);
  }
  /// How many other machines take traffic for the same service.
  [[nodiscard]] std::size_t serving_beside(const discovery::InstanceName& name) const;
  [[nodiscard]] bool shows_drain(const MachineState& machine) const;
  /// An operator has locked the machine, and it has not rebooted since.
  [[nodiscard]] bool is_held(const MachineState& machine) const;
  /// The world's windows all open at its midnight or at its noon, and it ends in the morning.
  [[nodiscard]] bool is_window_closed(const std::string& group, Instant now) const;
  [[nodiscard]] Duration trial_of(const std::string& group) const;
  /// The run is the group's latest, and has neither failed nor been cancelled.
  [[nodiscard]] bool is_open(const std::string& group, locksmith::RunId run) const;
};

}  // namespace conclave::sim::rollout
