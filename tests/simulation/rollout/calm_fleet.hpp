#pragma once

#include "engine/engine_cluster.hpp"
#include "rollout/report.hpp"

namespace conclave::sim::rollout {

/// Takes one update or run through a fleet without faults, so that the outcome is exact. No operator helps. A good change finishes
/// after one trial, the oldest need first. A change that fails before the end of the trial reaches one machine. Throws Violation.
void run_calm_fleet(EngineWorld& shared, Report& report);

}  // namespace conclave::sim::rollout
