#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/backup/chain.hpp"
#include "conclave/backup/segment.hpp"
#include "conclave/base/arena.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/mvcc/machine.hpp"
#include "location_reader.hpp"

namespace conclave::restore {

/// One pass through a continuous backup: loads a snapshot and applies the log after it, up to the wanted moment.
class Replay {
 public:
  /// The last thing that is applied, if it lies within an entry: so many of its commands.
  struct StopWithin {
    Index index;
    std::size_t commands = 0;
  };
  Replay(LocationReader& reader, const Until& until, std::optional<StopWithin> stop)
      : reader_(reader), until_(until), stop_(stop) {}

  /// Errors name the file; after a damaged segment they say what can be restored without it.
  [[nodiscard]] Result<void> load_snapshot(const backup::SnapshotPartName& last);
  [[nodiscard]] Result<void> apply_log();

  /// Where the next pass must stop, if the wanted revision turned out to lie within an entry.
  [[nodiscard]] const std::optional<StopWithin>& overshot() const { return overshot_; }
  /// The log went on beyond the wanted moment.
  [[nodiscard]] bool reached_moment() const { return over_; }
  /// After load_snapshot().
  [[nodiscard]] Revision revision() const { return machine_->revision(); }
  /// Once, after apply_log(). Without the span.
  [[nodiscard]] RestoredState take_state();

 private:
  [[nodiscard]] Result<void> check_snapshot_name(const backup::SnapshotPartName& last, const backup::Labels& labels) const;
  /// False: the file is gone.
  [[nodiscard]] Result<bool> apply_segment(const backup::SegmentCursor::Step& step);
  [[nodiscard]] Result<void> check_history(const std::string& name, const backup::Segment& segment);
  [[nodiscard]] Result<void> check_origins(const raft::Entry& entry, const mvcc::Batch& batch);
  [[nodiscard]] Result<void> apply(const raft::Entry& entry, const backup::Segment& segment);
  [[nodiscard]] Unexpected damaged(const std::string& name, const Error& why) const;
  [[nodiscard]] bool has_revision() const { return until_.revision && machine_->revision() >= *until_.revision; }

  LocationReader& reader_;
  const Until until_;
  const std::optional<StopWithin> stop_;
  std::unique_ptr<mvcc::Machine> machine_;
  LocationReader::Witness witness_;  // the newest file that went into the state
  std::vector<ListedMember> members_;
  std::vector<std::string> awaited_;
  std::optional<raft::ClusterSettings> settings_;
  std::optional<raft::ClusterSettings> undated_settings_;  // changed at a time that only a later batch will print_note
  std::int64_t millis_ = 0;
  std::map<MemberId, Incarnation> origins_;  // of the commands since the last membership entry
  codec::BatchCodec batches_;
  Arena arena_;
  std::uint32_t checksum_ = 0;  // of the row of the entry that was applied last; zero: not known
  bool over_ = false;
  std::optional<StopWithin> overshot_;
};

}  // namespace conclave::restore
