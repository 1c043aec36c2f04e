#include "locksmith/locksmith_world.hpp"

#include "engine/engine_cluster.hpp"
#include "locksmith/locksmith_program.hpp"

namespace conclave::sim {

namespace {

void run_fleet(World& world, const RunOptions& options, const std::shared_ptr<LocksmithWorld>& common, Weather weather) {
  run_cluster(
      world, options,
      [&](EngineWorld& shared, SimClient& client, test::History&) {
        return std::make_unique<LocksmithProgram>(shared, client, common);
      },
      false, weather);
}

}  // namespace

void run_locksmith_world(World& world, const RunOptions& options) {
  run_fleet(world, options, std::make_shared<LocksmithWorld>(), Weather::faults);
}

void run_reboots(World& world, const RunOptions& options, LocksmithWorld& report) {
  Prng draws = world.stream(8999);
  RunOptions with_spare_voters = options;
  with_spare_voters.members = draws.chance(3, 4) ? 3 : 5;
  const auto common = std::make_shared<LocksmithWorld>(LocksmithWorld{.runs_members = true});
  run_fleet(world, with_spare_voters, common, draws.chance(1, 2) ? Weather::faults : Weather::calm);
  report.member_reboots += common->member_reboots;
  report.failed_starts += common->failed_starts;
  report.held_for_cluster += common->held_for_cluster;
  report.held_for_member += common->held_for_member;
}

void run_reboots_world(World& world, const RunOptions& options) {
  LocksmithWorld report;
  run_reboots(world, options, report);
}

}  // namespace conclave::sim
