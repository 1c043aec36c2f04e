#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// Whole members under all faults and the checks of linearizability, whose files get damaged: reads of the past fail for a while,
/// or the member stops, and rejoins as a new one when lifecycle::judge_damage() says so.
void run_damage_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
