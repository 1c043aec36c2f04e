#pragma once

#include <cstdint>

#include "core/runner.hpp"

namespace conclave::sim {

/// What happened in a run. A world in which none of it happens would keep every rule.
struct ZonesReport {
  std::uint64_t undeclared_requests = 0;  ///< to be added, by a name that the declaration lacks
  std::uint64_t undeclared_removed = 0;   ///< voters
  std::uint64_t spares_promoted = 0;
  std::uint64_t replicas_added = 0;
  std::uint64_t rejoins = 0;  ///< with a new data directory
  std::uint64_t zone_outages = 0;
  std::uint64_t alarms_raised = 0;  ///< checks at which zone-at-risk had to be raised
  std::uint64_t alarms_quiet = 0;   ///< and those at which it must not be
};

/// Voters, spares and replicas in zones. An operator changes the declaration or the number of voters while machines, disks and
/// zones fail and clients work. Adds to `report`. Throws Violation.
void run_zones(World& world, const RunOptions& options, ZonesReport& report);
void run_zones_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
