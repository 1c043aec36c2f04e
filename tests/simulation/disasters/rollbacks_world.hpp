#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// A follower of a working cluster returns with an earlier state of its disk. It must catch up, or report the loss and become
/// replaceable, while the others go on. Returns whether it has reported the loss. Throws Violation.
[[nodiscard]] bool run_rollback(World& world);
void run_rollbacks_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
