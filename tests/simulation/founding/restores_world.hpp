#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

/// How the second attempts have ended.
struct RestoresReport {
  std::uint64_t new_timelines = 0;
  std::uint64_t continued_timelines = 0;  ///< a forgotten member was elected before the others had a log
};

/// One state is restored twice for the same members, so both attempts have one cluster id, and a minority keeps the directories
/// of the first attempt. Adds to `report`. Throws Violation.
void run_restores(World& world, const RunOptions& options, RestoresReport& report);
void run_restores_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
