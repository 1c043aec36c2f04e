#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "conclave/backup/file_names.hpp"

/// Which files of a continuous backup a restore needs. The leader checks its backup by the same rules, so that it reports a
/// healthy backup exactly when a restore would succeed.
namespace conclave::backup {

/// Walks through the segments that follow a snapshot. Segments may overlap: two leaders can upload the same entries, and merged
/// segments exist beside their sources for a while.
class SegmentCursor {
 public:
  /// `segments` are ascending and outlive the cursor. `start` is the last entry that the reader already has.
  SegmentCursor(std::span<const SegmentName> segments, Index start);

  struct Step {
    SegmentName name;
    bool chained = true;  ///< false: checksums started over in a segment that was skipped, so they cannot be compared
  };
  /// The next segment that may hold entries after `reached`. It starts later than `reached` + 1 if entries are missing.
  [[nodiscard]] std::optional<Step> next(Index reached);
  /// The first entry of the segment after the one returned last, if there is one.
  [[nodiscard]] std::optional<Index> following() const;

 private:
  [[nodiscard]] bool is_needed(std::size_t position, Index reached) const;

  std::span<const SegmentName> segments_;
  std::size_t position_ = 0;
  std::size_t restart_ = 0;  // the newest "anew" segment that `start` reaches; older segments without a range are not needed
};

/// The oldest complete snapshot from which the log leads to the snapshot `newest` without a gap, judging by names; else `newest`.
[[nodiscard]] SnapshotPartName oldest_connected_snapshot(const BackupFiles& files, const SnapshotPartName& newest);

}  // namespace conclave::backup
