#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// Members are removed and added through both APIs just after others have died, and leaders lose their place before such a change
/// is committed. Those that run must keep a quorum, and nobody may stay shut out.
void run_removals_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
