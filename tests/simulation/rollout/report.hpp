#pragma once

#include <array>
#include <cstdint>

#include "rollout/defect.hpp"

namespace conclave::sim::rollout {

/// How often the cases occurred that the rules are about.
struct Report {
  std::uint64_t reboots = 0;
  std::uint64_t crashes_while_drained = 0;
  std::uint64_t partitions_while_drained = 0;

  std::uint64_t drains_to_minimum = 0;  ///< that left a service exactly its minimum
  std::uint64_t refused_claims = 0;     ///< the gate had been open, but the transaction refused
  std::uint64_t waits_for_service = 0;
  std::uint64_t sick_reboots = 0;  ///< of a machine with a sick instance of a service that was below its minimum

  std::uint64_t failures_in_hold = 0;
  std::uint64_t failures_after_hold = 0;
  std::uint64_t stopped_rollouts = 0;  ///< a machine needed a reboot while an update had broken another of its group
  std::array<std::uint64_t, defect_count> stopped_by{};  ///< the same for each Defect
  std::uint64_t reboots_for_fix = 0;
  std::uint64_t acceptances = 0;

  // What must not stop a rollout.
  std::uint64_t reboots_with_old_failure = 0;
  std::uint64_t reboots_of_primary = 0;
  std::uint64_t maintenances_after_reboot = 0;
  std::uint64_t retirements = 0;
  std::uint64_t drain_timeouts = 0;
  std::uint64_t failed_probes = 0;
  std::uint64_t deploys = 0;
  std::uint64_t closed_windows_between_attempts = 0;
  std::uint64_t quiet_seconds = 0;  ///< that the two rollouts of noisy fleets took
  std::uint64_t noisy_seconds = 0;

  std::uint64_t waits_for_job = 0;
  std::uint64_t placements_with_choice = 0;  ///< between machines that needed a reboot and machines that did not
  std::uint64_t runs_due_while_down = 0;

  std::uint64_t undone_for_pause = 0;
  std::uint64_t undone_for_eviction = 0;
  std::uint64_t undone_for_need = 0;
  std::uint64_t undone_for_service = 0;
  std::uint64_t undone_for_lock = 0;
  std::uint64_t undone_for_maintenance = 0;
  std::uint64_t undone_for_window = 0;
  std::uint64_t undone_for_end_of_run = 0;
  std::uint64_t waits_for_lock = 0;  ///< of a locked machine that needs a reboot or an action
  std::uint64_t withdrawn_requests = 0;

  std::uint64_t first_machines = 0;      ///< that drained for an untried change
  std::uint64_t drains_after_trial = 0;  ///< for a change that another machine had tried
  std::uint64_t failures_in_trial = 0;

  std::uint64_t applies = 0;
  std::uint64_t applies_to_service = 0;
  std::uint64_t applies_outside_window = 0;
  std::uint64_t reboots_after_action = 0;  ///< in the same slot
  std::uint64_t crashes_in_action = 0;     ///< of the daemon
  std::uint64_t power_cuts_in_action = 0;
  std::uint64_t refusals = 0;
  std::uint64_t reverts_of_failure = 0;  ///< of an `apply` that has failed or was interrupted
  std::uint64_t reverts_of_regression = 0;
  std::uint64_t failed_reverts = 0;
  std::uint64_t failed_runs = 0;

  // What calm fleets have gone through.
  std::uint64_t good_updates = 0;
  std::uint64_t good_runs = 0;
  std::uint64_t contained_updates = 0;  ///< bad ones that reached one machine
  std::uint64_t contained_runs = 0;
  std::uint64_t default_trials = 0;
  std::uint64_t turns_by_age = 0;  ///< of a machine whose need was older than that of another free one
};

}  // namespace conclave::sim::rollout
