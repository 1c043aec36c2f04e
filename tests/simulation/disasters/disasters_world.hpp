#pragma once

#include "core/runner.hpp"
#include "site/site_report.hpp"

namespace conclave::sim {

/// Whole members in all start modes, whose disks are lost, unmounted, damaged, cloned, full or hung, on a broken network and with
/// wrong clocks, and an operator who does whatever the doctor advises. Adds to `report`. Throws Violation.
void run_disasters(World& world, const RunOptions& options, SiteReport& report);
void run_disasters_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
