#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// A cluster whose clients keep schedules through days and months: leaders change, wall clocks are set, and in the nights when
/// clocks change each run starts once. Worlds of 300 s and more see a whole year, others some weeks around such a night. Throws
/// Violation.
void run_schedule_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
