#pragma once

#include <cstdint>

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
  std::uint64_t clients_refused = 0;     ///< by a history other than theirs
  std::uint64_t timelines_refused = 0;   ///< of those, by one with the same cluster id
  std::uint64_t self_repairs = 0;        ///< the cluster was incomplete when the faults ended, and became whole without an operator
  std::uint64_t from_members = 0;        ///< recoveries
  std::uint64_t from_backups = 0;
  std::uint64_t unattended = 0;
  std::uint64_t refusals = 0;
  std::uint64_t yields = 0;    ///< a member set its data aside for a successor by itself
  std::uint64_t contests = 0;  ///< a member recorded another history
  std::uint64_t evictions = 0;
  std::uint64_t choices = 0;  ///< the operator kept another side than the doctor's
  std::uint64_t repairs = 0;  ///< damaged data was given up
};

}  // namespace conclave::sim
