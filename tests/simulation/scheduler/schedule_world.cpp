#include "scheduler/schedule_world.hpp"

#include "engine/engine_cluster.hpp"
#include "scheduler/schedule_program.hpp"
#include "scheduler/timetables.hpp"

namespace conclave::sim {

namespace {

constexpr std::int64_t day = 86'400;
/// A world of this duration begins on New Year. How far it gets depends on its faults: the calendar waits for the runs.
constexpr Duration long_world = seconds(300);

/// Short worlds begin some days before a night in which clocks change.
std::int64_t some_begin(World& world, const RunOptions& options) {
  if (options.duration >= long_world) return test_zones::year_begin;
  Prng prng = world.stream(8000);
  const auto zones = test_zones::zones();
  const auto& changes = zones[prng.below(zones.size())].changes;
  return changes[prng.below(changes.size())].at / day * day - static_cast<std::int64_t>(prng.between(1, 10)) * day;
}

}  // namespace

void run_schedule_world(World& world, const RunOptions& options) {
  ScheduleReport ignored;
  run_schedules(world, options, ignored);
}

void run_schedules(World& world, const RunOptions& options, ScheduleReport& report) {
  const std::int64_t begin = some_begin(world, options);
  std::shared_ptr<ScheduleWorld> common;
  run_cluster(
      world, options,
      [&](EngineWorld& shared, SimClient& client, test::History&) {
        const bool is_first = common == nullptr;
        if (is_first) common = std::make_shared<ScheduleWorld>(shared, begin, begin + test_zones::year_seconds, report);
        return std::make_unique<ScheduleProgram>(shared, client, common, is_first);
      },
      false);
}

}  // namespace conclave::sim
