#pragma once

#include <cstdint>
#include <limits>

/// The one account of a member's disk (docs/internals/storage.md, "Disk space").
namespace conclave::storage {

/// The changes that are accepted for one checkpoint when the state has no room left.
inline constexpr std::uint64_t small_checkpoint_bytes = std::uint64_t{1} << 20;

/// All in bytes.
struct DiskFacts {
  std::uint64_t capacity = 0;  ///< of the file system
  std::uint64_t free = 0;      ///< with the ballast in place
  std::uint64_t owed = 0;      ///< to changes that are applied and not written yet
  std::uint64_t log = 0;       ///< that the log takes now
  std::uint64_t low_mark = 0;  ///< for a large file system
  std::uint64_t full_mark = 0;
  std::uint64_t reserve = 0;       ///< the ballast, or what is left of its space; not part of `free`
  std::uint64_t next_segment = 0;  ///< that the next segment of the log will take; zero if a spare file is ready
};

/// How many bytes each kind of work may take now.
struct DiskRoom {
  static constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max();

  bool low = false;                        ///< no writes that add data
  bool full = false;                       ///< the ballast is given up
  bool exhausted = false;                  ///< no log entries
  std::uint64_t for_state = unlimited;     ///< history, keys and received snapshots
  std::uint64_t for_reclaim = unlimited;   ///< work that ends by freeing more than it wrote
  std::uint64_t for_log = unlimited;       ///< the log behind the last checkpoint, and as much again after it
  std::uint64_t for_accepted = unlimited;  ///< the rest of work that was accepted when there was more room
  std::uint64_t for_purge = unlimited;     ///< copies that only leave old values behind, and must not make the disk low
};

/// Pure. `before` is the previous result, because an alarm ends only with some room to spare.
[[nodiscard]] DiskRoom divide_disk(const DiskFacts& facts, const DiskRoom& before);

}  // namespace conclave::storage
