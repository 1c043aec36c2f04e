#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "conclave/backup/history.hpp"
#include "conclave/base/ids.hpp"

/// File names of a continuous backup. Numbers have 16 hexadecimal digits, so that names sort in numeric order.
///
///     log-FIRST-8LAST                     a segment: the log entries FIRST to LAST (15 digits)
///     log-FIRST-cLAST                     the same, merged from small segments, which are removed soon afterwards
///     log-FIRST-TERM                      written by older programs: entries from FIRST on, uploaded by the leader of TERM
///     log-...-anew                        any of these, if it does not continue the checksums of the segment before it
///     copy-INDEX-PART                     a part of the snapshot at INDEX; the parts in order form one checksummed file
///     copy-INDEX-PART-end-REVISION-MADE   the last part, which completes the snapshot. MADE is in milliseconds since 1970
///     timeline-CLUSTER-TIMELINE           the claim of the history that writes here
///     discontinued                        the cluster no longer writes here; contains its next location, if any
namespace conclave::backup {

inline constexpr std::string_view discontinued_name = "discontinued";
inline constexpr std::string_view segment_prefix = "log-";
inline constexpr std::string_view snapshot_prefix = "copy-";
inline constexpr std::string_view claim_prefix = "timeline-";

struct SegmentName {
  Index first;
  Term term;  ///< only if `last` is zero
  bool starts_chain = false;
  Index last{};  ///< zero if the name has no range
  bool merged = false;

  [[nodiscard]] bool has_range() const { return !last.is_zero(); }
  bool operator==(const SegmentName&) const = default;
  /// Of segments that begin at the same entry, the longest comes last.
  auto operator<=>(const SegmentName& other) const {
    return std::tie(first, last, merged, term, starts_chain) <=>
           std::tie(other.first, other.last, other.merged, other.term, other.starts_chain);
  }
};
struct SnapshotPartName {
  Index index;
  std::uint64_t part = 0;
  struct End {
    Revision revision;
    std::int64_t made = 0;
    auto operator<=>(const End&) const = default;
  };
  std::optional<End> end{};
  auto operator<=>(const SnapshotPartName&) const = default;
};

[[nodiscard]] std::string text_of(const SegmentName& name);
[[nodiscard]] std::string text_of(const SnapshotPartName& name);
[[nodiscard]] std::string claim_name(const HistoryId& history);
[[nodiscard]] std::optional<SegmentName> parse_segment_name(std::string_view text);
[[nodiscard]] std::optional<SnapshotPartName> parse_snapshot_part_name(std::string_view text);
[[nodiscard]] std::optional<HistoryId> parse_claim_name(std::string_view text);

/// The name prefix of all parts of a snapshot, and that of all segments that start at an entry.
[[nodiscard]] std::string prefix_of_snapshot(Index index);
[[nodiscard]] std::string prefix_of_segments(Index first);
/// The name of part `number` of the snapshot that ends with `last`.
[[nodiscard]] SnapshotPartName part_of(const SnapshotPartName& last, std::uint64_t number);

/// The files of a backup by kind, in ascending order. Other names are ignored.
struct BackupFiles {
  BackupFiles() = default;
  explicit BackupFiles(const std::vector<std::string>& names);

  [[nodiscard]] bool has_data() const { return !segments.empty() || !parts.empty(); }
  /// The last parts of all snapshots, oldest first.
  [[nodiscard]] std::vector<SnapshotPartName> snapshots() const;
  /// The first part that the snapshot which ends with `last` lacks.
  [[nodiscard]] std::optional<SnapshotPartName> missing_part(const SnapshotPartName& last) const;

  std::vector<SegmentName> segments;
  std::vector<SnapshotPartName> parts;
  std::vector<HistoryId> claims;
};

}  // namespace conclave::backup
