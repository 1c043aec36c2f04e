#include "conclave/test/catch.hpp"

#include "disasters/disasters_world.hpp"
#include "disasters/rollbacks_world.hpp"
#include "founding/founding_world.hpp"
#include "founding/restores_world.hpp"
#include "locksmith/locksmith_world.hpp"
#include "rollout/rollout_world.hpp"
#include "scenarios.hpp"
#include "scheduler/schedule_ledger.hpp"
#include "scheduler/schedule_world.hpp"
#include "zones/zones_world.hpp"

namespace conclave::sim {
namespace {

/// Each rule of the schedules' judge has had something to judge.
void check_schedules_were_changed(const ScheduleReport& report) {
  CHECK(report.runs >= 500);
  CHECK(report.runs_by_hand >= 50);
  CHECK(report.replaced >= 50);
  CHECK(report.replaced_while_paused >= 10);
  CHECK(report.resumed >= 10);
  CHECK(report.missed_for_overlap >= 1);
  CHECK(report.missed_for_pause >= 10);
  CHECK(report.missed_for_lateness >= 10);
  CHECK(report.missed_for_zone >= 1);
}

void check_every_world(std::uint64_t first_seed, std::uint64_t last_seed) {
  for (const auto& scenario : scenarios()) {
    if (scenario.name == "zones" || scenario.name == "schedules" || scenario.name == "reboots" || scenario.name == "rollout")
      continue;  // their seeds take longer, so they have their own cases
    for (std::uint64_t seed = first_seed; seed <= last_seed; ++seed) {
      INFO(scenario.name << " seed " << seed);
      RunOptions options;
      options.duration = seconds(10);
      // A source of nondeterminism shows in many seeds of its world, so only a sample of them runs twice.
      const auto failure = seed % 10 == 0 ? check_seed(scenario.run, seed, options) : run_once(scenario.run, seed, options).violation;
      INFO(failure.value_or(""));
      REQUIRE_FALSE(failure.has_value());
    }
  }
}

}  // namespace

TEST_CASE("a few seeds of every world keep its rules") {
  RunOptions options;
  options.duration = seconds(10);
  for (const auto& scenario : scenarios()) {
    for (std::uint64_t seed = 61; seed <= 63; ++seed) {
      CAPTURE(scenario.name, seed);
      REQUIRE(check_seed(scenario.run, seed, options).value_or("") == "");
    }
  }
}

TEST_CASE("every world keeps its rules under faults, recovers from them, and runs the same way twice", "[long]") { check_every_world(1, 12); }

TEST_CASE("every world keeps its rules with later seeds", "[later]") { check_every_world(13, 60); }

TEST_CASE("the founding world really founds, loses directories, rejoins and restores", "[later]") {
  SiteReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_founding(world, options, report); };
  for (std::uint64_t seed = 101; seed <= 200; ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.foundings >= 50);
  CHECK(report.lone_restores >= 20);
  CHECK(report.rejoins >= 100);
  CHECK(report.directories_lost >= 200);
  CHECK(report.interrupted_starts >= 50);
  CHECK(report.writes >= 5'000);
  CHECK(report.clients_moved >= 50);
  CHECK(report.self_repairs >= 20);
  // Few seeds get to these two, and which ones changes with any change to the timing of a member.
  for (std::uint64_t seed = 201; seed <= 2000 && (report.moves_within_id < 5 || report.listed_restores < 20); ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.moves_within_id >= 5);
  CHECK(report.listed_restores >= 20);
}

TEST_CASE("the schedules world keeps its rules, and really replaces, pauses, resumes and misses", "[later]") {
  ScheduleReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_schedules(world, options, report); };
  RunOptions options;
  options.duration = seconds(10);
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    const auto failure = seed <= 10 ? check_seed(counted, seed, options) : run_once(counted, seed, options).violation;
    REQUIRE(failure.value_or("") == "");
  }
  check_schedules_were_changed(report);
}

TEST_CASE("in the reboots world voters go down one at a time, and a member that does not start stops the rollout", "[later]") {
  LocksmithWorld report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_reboots(world, options, report); };
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    const auto failure = seed <= 3 ? check_seed(counted, seed, RunOptions{}) : run_once(counted, seed, RunOptions{}).violation;
    REQUIRE(failure.value_or("") == "");
  }
  CHECK(report.member_reboots >= 100);
  CHECK(report.failed_starts >= 5);
  CHECK(report.held_for_cluster >= 50);
  CHECK(report.held_for_member >= 5);
}

TEST_CASE("the rollout world keeps its rules, and really meets the cases that they are about", "[later]") {
  rollout::Report report;
  const Scenario counted = [&](World& world, const RunOptions& options) { rollout::run_counted(world, options, report); };
  const auto rarest = [&] {
    return std::min({std::ranges::min(report.stopped_by), report.undone_for_pause, report.undone_for_lock, report.undone_for_maintenance,
                     report.undone_for_window, report.undone_for_end_of_run, report.waits_for_lock, report.withdrawn_requests,
                     report.applies_outside_window, report.reboots_after_action, report.crashes_in_action,
                     report.power_cuts_in_action, report.refusals, report.reverts_of_regression, report.failed_reverts});
  };
  // Which seeds meet which case changes with any change to the timing of the programs.
  for (std::uint64_t seed = 1; seed <= 60 || (seed <= 200 && rarest() == 0); ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.reboots >= 140);
  CHECK(report.crashes_while_drained >= 4);
  CHECK(report.partitions_while_drained >= 9);
  CHECK(report.drains_to_minimum >= 70);
  CHECK(report.refused_claims >= 9);
  CHECK(report.waits_for_service >= 70);
  CHECK(report.sick_reboots >= 4);
  CHECK(report.failures_in_hold >= 9);
  CHECK(report.failures_after_hold >= 17);
  CHECK(report.stopped_rollouts >= 9);
  CHECK(report.reboots_for_fix >= 2);
  CHECK(report.acceptances >= 2);
  CHECK(report.reboots_with_old_failure >= 10);
  CHECK(report.reboots_of_primary >= 5);
  CHECK(report.maintenances_after_reboot >= 2);
  CHECK(report.retirements >= 1);
  CHECK(report.drain_timeouts >= 2);
  CHECK(report.waits_for_job >= 9);
  CHECK(report.placements_with_choice >= 50);
  CHECK(report.runs_due_while_down >= 5);
  CHECK(report.undone_for_eviction >= 9);
  CHECK(report.undone_for_need >= 3);
  CHECK(report.undone_for_service >= 17);
  CHECK(report.first_machines >= 20);
  CHECK(report.drains_after_trial >= 20);
  CHECK(report.failures_in_trial >= 3);
  CHECK(report.applies >= 30);
  CHECK(report.applies_to_service >= 10);
  CHECK(report.reverts_of_failure >= 5);
  CHECK(report.failed_runs >= 10);
  CHECK(rarest() >= 1);
}

TEST_CASE("in a calm fleet a good change has one trial, and a bad one reaches one machine", "[later]") {
  rollout::Report report;
  const Scenario counted = [&](World& world, const RunOptions& options) { rollout::run_counted(world, options, report, rollout::Fleet::calm); };
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.good_updates >= 4);
  CHECK(report.good_runs >= 4);
  CHECK(report.contained_updates >= 4);
  CHECK(report.contained_runs >= 8);
  CHECK(report.default_trials >= 1);
  CHECK(report.failures_in_trial >= 5);
  CHECK(report.turns_by_age >= 20);
  CHECK(report.reboots_after_action >= 3);
  CHECK(report.reverts_of_failure >= 1);
  CHECK(report.reverts_of_regression >= 3);
}

TEST_CASE("a good update finishes in a noisy fleet without an operator", "[later]") {
  rollout::Report report;
  const Scenario counted = [&](World& world, const RunOptions& options) { rollout::run_counted(world, options, report, rollout::Fleet::noisy); };
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.failed_probes >= 50);
  CHECK(report.deploys >= 6);
  CHECK(report.retirements >= 1);
  CHECK(report.closed_windows_between_attempts >= 1);
  CHECK(report.noisy_seconds > report.quiet_seconds);
}

// It takes half a minute, so it runs only when it is named.
TEST_CASE("in a simulated year each due time has a run or a true reason", "[.year]") {
  ScheduleReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_schedules(world, options, report); };
  RunOptions options;
  options.duration = seconds(1200);
  REQUIRE(run_once(counted, 3, options).violation.value_or("") == "");
  CHECK(report.days >= 364);
  check_schedules_were_changed(report);
}

TEST_CASE("the zones world keeps its rules, and really removes, replaces, rejoins and raises the alarm", "[later]") {
  ZonesReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_zones(world, options, report); };
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto failure = seed <= 2 ? check_seed(counted, seed, RunOptions{}) : run_once(counted, seed, RunOptions{}).violation;
    REQUIRE(failure.value_or("") == "");
  }
  CHECK(report.undeclared_requests >= 100);
  CHECK(report.undeclared_removed >= 10);
  CHECK(report.spares_promoted >= 10);
  CHECK(report.replicas_added >= 10);
  CHECK(report.rejoins >= 10);
  CHECK(report.zone_outages >= 10);
  CHECK(report.alarms_raised >= 500);
  CHECK(report.alarms_quiet >= 500);
}

TEST_CASE("the disasters world keeps its rules, and really recovers, refuses, yields and evicts", "[later]") {
  SiteReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_disasters(world, options, report); };
  const auto rarest = [&] {
    return std::min({report.from_members, report.from_backups, report.unattended, report.refusals, report.yields, report.contests, report.evictions,
                     report.choices, report.repairs, report.machine_losses, report.clients_moved});
  };
  // Which seeds meet which case changes with any change to the timing of a member.
  for (std::uint64_t seed = 1; seed <= 280 || (seed <= 400 && rarest() < 20); ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(rarest() >= 20);
  for (const std::uint64_t count : {report.forced, report.drills, report.restores_recovered}) CHECK(count >= 5);
  CHECK(report.given_up_by_mode.size() == 8);
  CHECK(report.clients_stranded * 10 <= report.clients_moved);
}

TEST_CASE("the restores world keeps its rules, whichever attempt goes on", "[long]") {
  RestoresReport report;
  const Scenario counted = [&](World& world, const RunOptions& options) { run_restores(world, options, report); };
  for (std::uint64_t seed = 101; seed <= 300; ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(report.new_timelines >= 50);
  CHECK(report.continued_timelines >= 5);
}

TEST_CASE("the rollbacks world keeps its rules, and members really find their loss", "[long]") {
  std::uint64_t losses = 0;
  const Scenario counted = [&](World& world, const RunOptions&) { losses += run_rollback(world) ? 1U : 0U; };
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    REQUIRE(run_once(counted, seed, RunOptions{}).violation.value_or("") == "");
  }
  CHECK(losses >= 30);
}

}  // namespace conclave::sim
