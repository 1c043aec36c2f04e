#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>

#include "conclave/backup/checksummed.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "conclave/base/ids.hpp"

namespace conclave::backup {

/// A summary of a snapshot.
struct SnapshotTotals {
  Revision revision;
  Revision compacted;  ///< the oldest revision in its history
  Index index;         ///< of the last log entry in it
  Term term;
  std::uint64_t keys = 0;
  std::uint64_t data_bytes = 0;  ///< of their keys and values
  std::uint64_t leases = 0;      ///< without sessions
  std::uint64_t sessions = 0;
};
[[nodiscard]] Labels labels_of(const SnapshotTotals& totals);
[[nodiscard]] SnapshotTotals totals_in(const Labels& labels);

/// Validates and counts the rows of a snapshot, in the format that members send to each other.
class SnapshotCheck {
 public:
  SnapshotCheck();
  ~SnapshotCheck();
  SnapshotCheck(SnapshotCheck&&) noexcept;
  SnapshotCheck& operator=(SnapshotCheck&&) noexcept;

  [[nodiscard]] Result<void> feed(ByteView data);
  /// Call it after the last data.
  [[nodiscard]] Result<SnapshotTotals> finish() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

/// Reads only the labels in the trailer of a checksummed file.
[[nodiscard]] Result<Labels> read_labels(const std::filesystem::path& path);
/// Reads and verifies a whole snapshot file. An encrypted one needs `key`. Errors name the file and the offset.
[[nodiscard]] Result<SnapshotTotals> verify_snapshot(const std::filesystem::path& path, const Key* key = nullptr);

}  // namespace conclave::backup
