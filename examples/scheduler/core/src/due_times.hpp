#pragma once

#include <cstdint>

#include "conclave/scheduler_core/schedule_changes.hpp"

/// Decides what becomes of each due time of a schedule. The leader, users' changes and summaries all use it.
namespace conclave::scheduler {

/// How late a run may start under CatchUp::none.
inline constexpr std::int64_t due_late_ms_max = std::int64_t{5} * 60 * 1000;

struct DueClock {
  OffsetAt offset;  ///< of the schedule's time zone
  std::int64_t now_ms = 0;
  std::int64_t late_ms_max = due_late_ms_max;
};
/// Deals with the due times after `done_ms` and up to now: each is added to `waiting`, or noted and counted as missed.
void pass_due_times(ScheduleChange& change, const Obstacle& obstacle, const DueClock& clock);

/// Why a due time was not dealt with when it came.
[[nodiscard]] MissCause cause_of_delay(const ScheduleChange& change, std::int64_t at_ms);
/// Stores, counts and logs missed times.
void add_note(ScheduleChange& change, ScheduleRecord::Note note);

}  // namespace conclave::scheduler
