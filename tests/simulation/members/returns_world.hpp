#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// A member returns with a log from before its peers moved, or from before it was removed and a peer got a new data directory.
void run_returns_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
