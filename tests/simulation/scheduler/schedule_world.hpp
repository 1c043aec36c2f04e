#pragma once

#include "core/runner.hpp"

namespace conclave::sim {

struct ScheduleReport;

/// A cluster whose clients keep schedules through days and months: leaders change and lack time zones, wall clocks are set, and
/// users replace, pause, resume and run schedules. Each due time must get one run or a true reason, also in the nights when clocks
/// change. Worlds of 300 s and more begin on New Year, others some days before such a night. Throws Violation.
void run_schedule_world(World& world, const RunOptions& options);
/// The same, adding what happened to `report`.
void run_schedules(World& world, const RunOptions& options, ScheduleReport& report);

}  // namespace conclave::sim
