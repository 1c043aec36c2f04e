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
};

}  // namespace conclave::sim::rollout
