#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/schedule_history.hpp"

/// An overrun is a run that --overlap kill cancelled because the next one was due.
namespace conclave::scheduler {

/// The reason of such a run begins with this.
inline constexpr std::string_view overrun_reason = "the next run of ";

/// How many of the runs that finished last were overruns, without another result between them. At most schedule_runs_max.
[[nodiscard]] inline std::uint64_t overruns_of(const ScheduleHistory& history) {
  const auto other = std::find_if_not(history.runs.rbegin(), history.runs.rend(), [](const ScheduleRun& run) {
    return run.result == RunResult::cancelled && run.reason.starts_with(overrun_reason);
  });
  return static_cast<std::uint64_t>(other - history.runs.rbegin());
}

/// A sentence for people; empty if the last run was no overrun.
[[nodiscard]] inline std::string overruns_text(const ScheduleHistory& history) {
  const std::uint64_t count = overruns_of(history);
  if (count == 0) return {};
  return (count == 1 ? "the last run" : "the last " + std::to_string(count) + " runs") +
         " did not finish before the next was due (--overlap kill)";
}

}  // namespace conclave::scheduler
