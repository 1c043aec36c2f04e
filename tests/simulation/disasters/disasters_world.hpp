#pragma once

#include <cstdint>

#include "core/runner.hpp"

namespace conclave::sim {

struct DisastersReport {
  std::uint64_t from_members = 0;
  std::uint64_t from_backups = 0;
  std::uint64_t unattended = 0;
  std::uint64_t refusals = 0;
  std::uint64_t yields = 0;
  std::uint64_t contests = 0;
  std::uint64_t evictions = 0;
};

/// Disks are lost, rolled back and unmounted, and an operator restores and recovers at the wrong times and places. The real
/// lifecycle::diagnose(), judge_recovery() and judge_succession() decide; Raft and the backup are a model (site_model.hpp).
void run_disasters(World& world, const RunOptions& options, DisastersReport& report);
void run_disasters_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
