#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// Holders of leases meet hung disks and a greedy client, and must lose none. Then elections, restarts and all other faults join
/// the hung disks, and no holder may trust a lease for longer than it lives. Throws Violation.
void run_leases_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
