#pragma once

#include "core/runner.hpp"
#include "rollout/report.hpp"

namespace conclave::sim::rollout {

/// Rolls updates and deploys through machines that run locksmith, discovery and the scheduler with their default timing. A reboot
/// then takes minutes, so the faults last 30 times `options.duration`. Throws Violation.
void run_world(World& world, const RunOptions& options);

enum class Fleet : std::uint8_t {
  faulty,  ///< bad updates, crashes and an operator
  noisy,   ///< see noisy_fleet.hpp; it lasts as long as its updates take
  calm,    ///< see calm_fleet.hpp; so does this one
};
/// Also adds what happened to `report`.
void run_counted(World& world, const RunOptions& options, Report& report, Fleet fleet = Fleet::faulty);

}  // namespace conclave::sim::rollout
