#include "scheduler/schedule_world.hpp"

#include "engine/engine_cluster.hpp"
#include "scheduler/schedule_program.hpp"

namespace conclave::sim {

namespace {

constexpr std::int64_t day = 86'400;
/// A world of this duration covers a whole year.
constexpr Duration whole_year = seconds(300);

/// Short worlds begin some days before a night in which clocks change.
std::int64_t some_begin(World& world, const RunOptions& options) {
  if (options.duration >= whole_year) return test_zones::year_begin;
  Prng prng = world.stream(8000);
  const auto zones = test_zones::zones();
  const auto& changes = zones[prng.below(zones.size())].changes;
  return changes[prng.below(changes.size())].at / day * day - static_cast<std::int64_t>(prng.between(1, 10)) * day;
}

}  // namespace

void run_schedule_world(World& world, const RunOptions& options) {
  const std::int64_t begin = some_begin(world, options);
  std::shared_ptr<ScheduleWorld> common;
  run_cluster(
      world, options,
      [&](EngineWorld& shared, SimClient& client, test::History&) {
        const bool is_first = common == nullptr;
        if (is_first) common = std::make_shared<ScheduleWorld>(shared, begin, begin + test_zones::year_seconds);
        return std::make_unique<ScheduleProgram>(shared, client, common, is_first);
      },
      false);
}

}  // namespace conclave::sim
