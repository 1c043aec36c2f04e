#pragma once

#include "core/runner.hpp"
#include "site/site_report.hpp"

namespace conclave::sim {

/// Members that start with --members, lose their directories, and found, join and restore clusters. Adds to `report`. Throws
/// Violation.
void run_founding(World& world, const RunOptions& options, SiteReport& report);
void run_founding_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
