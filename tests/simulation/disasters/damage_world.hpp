#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// Whole members under all faults and the checks of linearizability, whose reads of the past fail for a while.
void run_damage_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
