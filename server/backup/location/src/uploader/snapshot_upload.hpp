#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// Uploads one snapshot in parts of a few MiB.
class SnapshotUpload {
 public:
  /// `replace`: a snapshot of the same state that is already there is not trusted.
  SnapshotUpload(const HistoryId& history, Member& member, const Target& target, bool replace)
      : history_(history), member_(member), target_(target), replace_(replace) {}

  /// Uploads the next piece. False: the snapshot is whole. After an error of the location the next call tries the same again.
  [[nodiscard]] Result<bool> step();
  /// The member has dropped the snapshot, so the upload must start again.
  [[nodiscard]] bool lost() const { return lost_; }

 private:
  [[nodiscard]] Result<void> read();
  [[nodiscard]] Result<void> make_room();
  [[nodiscard]] Result<void> check_listed();
  [[nodiscard]] Result<void> finish_file();
  [[nodiscard]] Result<void> put();

  HistoryId history_;
  Member& member_;
  const Target& target_;
  const bool replace_;
  std::uint64_t offset_ = 0;
  std::vector<location::FileInfo> parts_;  // uploaded
  backup::Labels labels_;
  raft::EntryId last_;
  backup::ChecksummedWriter writer_;
  backup::SnapshotCheck check_;
  std::string waiting_;
  std::optional<backup::SnapshotPartName::End> end_;  // all of it was read
  bool done_ = false;                                 // the location has one of the same state
  bool lost_ = false;
};

}  // namespace conclave::uploader
