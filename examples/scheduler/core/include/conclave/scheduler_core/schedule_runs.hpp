#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/scheduler_core/picture.hpp"

/// The runs of a schedule, as its jobs show them. They are found by name and environment, so it does not matter who submitted them.
namespace conclave::scheduler {

/// The schedule of which `spec` is a run, due or by hand. Empty for other jobs, including a run's --on-failure job.
[[nodiscard]] std::string_view schedule_of(const Spec& spec);
/// The schedule whose failed run started this --on-failure job. Empty for other jobs.
[[nodiscard]] std::string_view schedule_of_hook(const Spec& spec);

/// The reason of a job that was given up because no agent could take it begins with this.
inline constexpr std::string_view no_agent_reason = "no agent could take it: ";

/// A run whose jobs are in the picture, into which it points.
struct StoredRun {
  const Spec* spec = nullptr;
  Revision submitted;
  Revision changed;  ///< the latest change of any of its jobs
  RunResult result = RunResult::pending;
  bool is_assigned = false;  ///< an agent has one of its jobs
};
[[nodiscard]] StoredRun stored_run(const Picture& picture, const Spec& spec);
[[nodiscard]] ScheduleRun describe_run(const Picture& picture, const StoredRun& run);

/// The stored runs of one schedule.
struct ScheduleRuns {
  /// The first one has the turn: only its jobs may be assigned. It is the run that an agent has, or else the oldest.
  std::vector<StoredRun> unfinished;
  std::vector<StoredRun> finished;  ///< only those that the schedule's history lacks, in no particular order
};
[[nodiscard]] ScheduleRuns runs_of(const Picture& picture, const std::string& schedule);
/// For each run that must wait for another run of its schedule, that other run. This also holds after the schedule is removed.
[[nodiscard]] std::map<const Spec*, const Spec*> held_runs(const Picture& picture);

/// Enters the runs that have finished since `history.recorded`, and counts those that never started. Returns the new entries.
std::vector<ScheduleRun> record_finished(ScheduleHistory& history, const Picture& picture, const ScheduleRuns& runs);

}  // namespace conclave::scheduler
