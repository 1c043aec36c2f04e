#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "conclave/scheduler_core/picture.hpp"

/// Which finished jobs are deleted.
namespace conclave::scheduler {

/// Submitted jobs and the runs of schedules, with their --on-failure jobs, have separate limits, so neither displaces the other.
struct Retention {
  /// Submitted jobs that are kept whatever their age. An array counts for 100 at most.
  std::uint64_t jobs_max = 0;
  /// Beyond that, submitted jobs stay for a day while there are at most so many.
  std::uint64_t recent_max = 0;
  /// Each schedule keeps so many last runs, and a quarter as many last failed runs, whatever their age. Its other runs stay for a
  /// day while all schedules together have no more of them than the larger limit above; then the schedule with the most loses some.
  std::uint64_t schedule_runs = 0;
};

/// The specs to delete with their jobs. A job that unfinished work or a schedule depends on stays, and so does a run that its
/// schedule's history still lacks. The last runs of a removed schedule count as submitted jobs.
[[nodiscard]] std::vector<std::string> expired_specs(const Picture& picture, const Retention& retention, std::int64_t now_ms);

/// Chooses `count` of the jobs, which are given oldest first, and returns their positions. The choice is always the oldest of the
/// largest group, where the runs of each schedule are a group and all other jobs are another.
[[nodiscard]] std::vector<std::size_t> crowded_out(const std::vector<std::string>& jobs, std::size_t count);

}  // namespace conclave::scheduler
