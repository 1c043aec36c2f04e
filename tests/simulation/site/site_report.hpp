#pragma once

#include <cstdint>
#include <map>
#include "conclave/lifecycle_core/start_mode.hpp"

namespace conclave::sim {

/// What happened in a run. A world in which none of it happens would keep every rule.
struct SiteReport {
  std::uint64_t foundings = 0;           ///< of empty clusters
  std::uint64_t listed_restores = 0;     ///< with --restore-from
  std::uint64_t lone_restores = 0;       ///< into a cluster of one, which the others join
  std::uint64_t rejoins = 0;             ///< an empty member was admitted through the log and voted again
  std::uint64_t directories_lost = 0;    ///< with data
  std::uint64_t interrupted_starts = 0;  ///< crashes while a directory was being created or a place requested
  std::uint64_t writes = 0;              ///< acknowledged
  std::uint64_t clients_moved = 0;       ///< to another history, without a restart
  std::uint64_t moves_within_id = 0;     ///< of those, to one with the same cluster id
  std::uint64_t clients_stranded = 0;    ///< the history that was left at the end is one to which they must not go back
  std::uint64_t self_repairs = 0;        ///< the cluster was incomplete when the faults ended, and became whole without an operator
  std::uint64_t from_members = 0;        ///< recoveries
  std::uint64_t from_backups = 0;
  std::uint64_t unattended = 0;
  std::uint64_t refusals = 0;
  std::uint64_t yields = 0;    ///< a member set its data aside for a successor by itself
  std::uint64_t contests = 0;  ///< a member recorded another history
  std::uint64_t evictions = 0;
  std::uint64_t choices = 0;             ///< the operator kept another side than the doctor's
  std::uint64_t repairs = 0;             ///< damaged data was given up
  std::uint64_t forced = 0;              ///< recoveries by --force-new-cluster
  std::uint64_t machine_losses = 0;      ///< clients wrote to a successor while most machines were dead
  std::uint64_t drills = 0;              ///< a follower closed its data because of a drill, and served again
  std::uint64_t restores_recovered = 0;  ///< a restored cluster lost all disks, and came back from the backup
  std::map<lifecycle::StartMode, std::uint64_t> given_up_by_mode{};  ///< members that gave up their data to join again
};

}  // namespace conclave::sim
