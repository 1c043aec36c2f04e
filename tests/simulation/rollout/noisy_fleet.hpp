#pragma once

#include "engine/engine_cluster.hpp"
#include "rollout/report.hpp"

namespace conclave::sim::rollout {

/// Rolls one good update through a quiet fleet, and a second one through the same fleet with the noise of a real one. No operator
/// helps. The second must raise no alarm, and take at most twice as long. Throws Violation.
void run_noisy_fleet(EngineWorld& shared, Report& report);

}  // namespace conclave::sim::rollout
