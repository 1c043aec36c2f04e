#pragma once

#include "core/runner.hpp"
#include "rollout/report.hpp"

namespace conclave::sim::rollout {

/// Rolls updates through machines that run locksmith, discovery and the scheduler with their default timing. A reboot then takes
/// minutes, so the faults last 30 times `options.duration`. Throws Violation.
void run_world(World& world, const RunOptions& options);
/// Also adds what happened to `report`.
void run_counted(World& world, const RunOptions& options, Report& report);

}  // namespace conclave::sim::rollout
