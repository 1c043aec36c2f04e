#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "conclave/base/time.hpp"

namespace conclave::sim {

/// The number of processors that this process may use.
[[nodiscard]] std::size_t usable_processors();

/// Runs seeds for a given time, in child processes, so that a seed that crashes or hangs ends neither the others nor the report.
/// The seeds of one world cost a hundred times as much as those of another, so the worlds get equal time and not equal seeds.
struct Campaign {
  std::size_t worlds = 1;
  std::uint64_t first_seed = 1;  ///< each world counts up from here
  Duration length{};             ///< of real time; the seeds that have begun by then are finished
  std::size_t jobs = 1;
  seconds seed_time_max{600};  ///< of processor time; a seed that takes longer is ended with SIGPROF
  bool until_failure = false;
  /// Runs in a child process, and returns whether the seed has passed.
  std::function<bool(std::size_t world, std::uint64_t seed)> run_seed;
  /// Runs in the caller's process if a child did not return from `run_seed`. `status` is that of waitpid().
  std::function<void(std::size_t world, std::uint64_t seed, int status)> on_crash;
};

struct WorldTotals {
  std::uint64_t seeds = 0;
  std::uint64_t failures = 0;  ///< including crashes
  Duration processor_time{};
};

/// Returns the totals of each world. The caller must have no other threads or child processes.
[[nodiscard]] std::vector<WorldTotals> run_campaign(const Campaign& campaign);

}  // namespace conclave::sim
