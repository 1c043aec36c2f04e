#pragma once

#include <map>
#include <set>
#include <string>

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

  void apply(const test::WatchedEvent& event);

  [[nodiscard]] bool has_state(const discovery::InstanceName& name, recipes::core::ServiceState state) const;
  [[nodiscard]] bool takes_traffic(const discovery::InstanceName& name) const {
    return has_state(name, recipes::core::ServiceState::up);
  }
  /// How many other machines take traffic for the same service.
  [[nodiscard]] std::size_t serving_beside(const discovery::InstanceName& name) const;
  [[nodiscard]] bool shows_drain(const MachineState& machine) const;
};

}  // namespace conclave::sim::rollout
