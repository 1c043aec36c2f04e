#pragma once

#include "core/runner.hpp"
#include "locksmith/sim_machine.hpp"

namespace conclave::sim {

/// A cluster whose clients are the daemons of machines that reboot. Throws Violation.
void run_locksmith_world(World& world, const RunOptions& options);

/// The same, but the machines also run the cluster's members, which go down with them and sometimes do not start again.
void run_reboots_world(World& world, const RunOptions& options);
/// Adds what happened to the counters of `report`.
void run_reboots(World& world, const RunOptions& options, LocksmithWorld& report);

}  // namespace conclave::sim
