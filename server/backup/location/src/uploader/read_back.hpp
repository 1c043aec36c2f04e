#pragma once

#include <deque>
#include <optional>

#include "conclave/backup/snapshot_file.hpp"
#include "inventory.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// Reads files of the backup as a restore would, and records the result in the inventory.
class ReadBack {
 public:
  /// `adopted`: the cluster is older than its timeline. All references outlive it.
  ReadBack(const HistoryId& self, bool adopted, const Target& target, Inventory& inventory)
      : self_(self), adopted_(adopted), target_(target), inventory_(inventory) {}

  /// Queues what is new, changed, or in `chain` and not read yet. It also queues a few files of the chain again, in
  /// turn, to find damage that a listing does not show.
  void plan(const Inventory::Chain& chain);
  [[nodiscard]] bool idle() const { return segments_.empty() && snapshots_.empty() && !snapshot_; }
  /// Reads at most one segment and one part of a snapshot. True: a file turned out to be bad. After an error the next call tries
  /// the same files again.
  [[nodiscard]] Result<bool> step();
  [[nodiscard]] const std::optional<Conflict>& conflict() const { return conflict_; }

 private:
  struct SnapshotProgress {
    backup::SnapshotPartName last;
    backup::ChecksummedReader reader;
    backup::SnapshotCheck rows{};
    std::uint64_t part = 0;
    std::vector<std::string> versions{};  // of the parts before `part`, as they were listed when they were read
  };
  [[nodiscard]] std::string listed_version(const std::string& name) const;
  void drop_outdated_progress();
  void plan_scrub(const Inventory::Chain& chain);
  [[nodiscard]] Result<bool> read_segment();
  [[nodiscard]] Result<bool> read_snapshot_part();
  [[nodiscard]] Result<void> check_snapshot_part(ByteView bytes);
  void check_history(const std::string& name, ByteView bytes);
  /// Returns whether it is bad. `part` is the file that was read; `name` keeps the state.
  bool record(const std::string& name, const std::string& part, const Result<void>& outcome);

  const HistoryId self_;
  const bool adopted_;
  const Target& target_;
  Inventory& inventory_;
  std::deque<backup::SegmentName> segments_;
  std::deque<backup::SnapshotPartName> snapshots_;
  std::optional<SnapshotProgress> snapshot_;
  std::optional<Conflict> conflict_;
  std::size_t scrub_position_ = 0;
  std::uint64_t scrub_credit_ = 0;  // bytes
};

}  // namespace conclave::uploader
