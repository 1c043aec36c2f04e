#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "conclave/backup/checksummed.hpp"
#include "conclave/backup/file_names.hpp"
#include "conclave/backup/history.hpp"
#include "conclave/base/time.hpp"
#include "conclave/raft/types.hpp"

/// A log segment is a checksummed file: for each entry u32 bytes of its row (codec/log_codec.hpp), the row. Each row has the
/// checksum of the one before, also across segments, whichever leader uploads them.
namespace conclave::backup {

/// The end of a chain of segments.
struct LogEnd {
  raft::EntryId last;
  std::uint32_t checksum = 0;  ///< of the last entry's row; zero: a chain begins
  bool operator==(const LogEnd&) const = default;
};

/// The moment when a segment was made. With the stamp of a batch the two clocks say when that batch was committed.
struct SegmentTime {
  std::int64_t made = 0;   ///< milliseconds since 1970
  std::int64_t stamp = 0;  ///< cluster time in milliseconds

  /// Cluster time stands still without a leader, so the parts of a merged segment can differ in how the clocks relate.
  struct Offset {
    Index last;               ///< holds for the entries up to this one
    std::int64_t millis = 0;  ///< wall clock minus cluster time
  };
  std::vector<Offset> earlier{};  ///< ascending

  /// When the batch in entry `index` was committed, in milliseconds since 1970.
  [[nodiscard]] std::int64_t committed(Index index, ClusterTime batch_stamp) const;
};

/// Encodes a segment of `entries`, which follow `end`, and advances `end`. Without a key it is not encrypted. The login secret is
/// left out of membership entries.
[[nodiscard]] std::string make_segment(const HistoryId& history, std::span<const raft::EntryPtr> entries, const SegmentTime& time,
                                       LogEnd& end, const Key* key = nullptr);

struct Segment {
  HistoryId history;
  SegmentTime time;
  std::vector<raft::EntryPtr> entries;
  std::vector<std::uint32_t> checksums;  ///< of their rows
  std::uint32_t previous = 0;            ///< checksum of the row before the first
  bool encrypted = false;
};
/// Verifies all of it. Errors: those of ChecksummedReader.
[[nodiscard]] Result<Segment> read_segment(ByteView file, const Key* key = nullptr, bool allow_unencrypted = false);
/// Corruption if the segment does not hold the entries that its name promises.
[[nodiscard]] Result<void> check_name(const Segment& segment, const SegmentName& name);

/// One file with the entries and times of `segments`, which continues and is continued by the same files as they are. Corruption
/// if they do not follow each other.
[[nodiscard]] Result<std::string> merge_segments(std::span<const Segment> segments, const Key* key = nullptr);

}  // namespace conclave::backup
