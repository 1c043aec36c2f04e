#pragma once

#include <cstdint>

#include "core/runner.hpp"

namespace conclave::sim {

/// What happened in a run. A world in which none of it happens would keep every rule.
struct FoundingReport {
  std::uint64_t foundings = 0;           ///< of empty clusters
  std::uint64_t listed_restores = 0;     ///< with --restore-from
  std::uint64_t lone_restores = 0;       ///< into a cluster of one, which the others join
  std::uint64_t rejoins = 0;             ///< an empty member was admitted through the log and voted again
  std::uint64_t directories_lost = 0;    ///< with data
  std::uint64_t interrupted_starts = 0;  ///< crashes while a directory was being created or a place requested
  std::uint64_t writes = 0;              ///< acknowledged
  std::uint64_t clients_refused = 0;     ///< by a history other than theirs
  std::uint64_t timelines_refused = 0;   ///< of those, by one with the same cluster id
  std::uint64_t self_repairs = 0;        ///< the cluster was incomplete when the faults ended, and became whole without an operator
};

/// Members that start with --members, lose their directories, and found, join and restore clusters. Adds to `report`. Throws
/// Violation.
void run_founding(World& world, const RunOptions& options, FoundingReport& report);
void run_founding_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
