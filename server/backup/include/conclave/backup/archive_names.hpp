#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "conclave/backup/history.hpp"
#include "conclave/base/ids.hpp"

/// The names of the files of a continuous backup. Numbers are 16 hexadecimal digits, so that names sort as they do.
///
///     log-FIRST-8LAST                     a segment: the log entries FIRST to LAST (15 digits)
///     log-FIRST-cLAST                     the same, merged from small segments, which are removed soon afterwards
///     log-FIRST-TERM                      written by older programs: entries from FIRST on, shipped by the leader of TERM
///     log-...-anew                        any of these, if it does not continue the checksums of the segment before it
///     copy-INDEX-PART                     a piece of a copy of the state at INDEX; together, in order, they are one sealed file
///     copy-INDEX-PART-end-REVISION-MADE   the last piece: there is a copy only with it. MADE is in milliseconds since 1970
///     timeline-CLUSTER-TIMELINE           the claim of the history that writes here
///     discontinued                        the cluster went on without this place; holds its next place as text, if it has one
///
/// Older programs read LAST as a term, which they use for nothing but the order, and ignore claims.
namespace conclave::backup {

inline constexpr std::string_view discontinued_name = "discontinued";
inline constexpr std::string_view segment_prefix = "log-";
inline constexpr std::string_view copy_prefix = "copy-";
inline constexpr std::string_view claim_prefix = "timeline-";

struct SegmentName {
  Index first;
  Term term;  ///< only if `last` is zero
  bool anew = false;
  Index last{};  ///< zero: the name does not tell
  bool merged = false;

  [[nodiscard]] bool has_range() const { return !last.is_zero(); }
  bool operator==(const SegmentName&) const = default;
  /// Of segments that begin at the same entry, the longest comes last.
  auto operator<=>(const SegmentName& other) const {
    return std::tie(first, last, merged, term, anew) <=> std::tie(other.first, other.last, other.merged, other.term, other.anew);
  }
};
struct CopyPartName {
  Index index;
  std::uint64_t part = 0;
  struct End {
    Revision revision;
    std::int64_t made = 0;
    auto operator<=>(const End&) const = default;
  };
  std::optional<End> end{};
  auto operator<=>(const CopyPartName&) const = default;
};

[[nodiscard]] std::string text_of(const SegmentName& name);
[[nodiscard]] std::string text_of(const CopyPartName& name);
[[nodiscard]] std::string claim_name(const History& history);
[[nodiscard]] std::optional<SegmentName> parse_segment_name(std::string_view text);
[[nodiscard]] std::optional<CopyPartName> parse_copy_part_name(std::string_view text);
[[nodiscard]] std::optional<History> parse_claim_name(std::string_view text);

/// How the names of all parts of a copy begin, and the names of all segments that start at an entry.
[[nodiscard]] std::string prefix_of_copy(Index index);
[[nodiscard]] std::string prefix_of_segments(Index first);
/// The name of part `number` of the copy that ends with `last`.
[[nodiscard]] CopyPartName part_of(const CopyPartName& last, std::uint64_t number);

/// All kinds, ascending. Other names are no files of a backup.
struct ArchiveFiles {
  ArchiveFiles() = default;
  explicit ArchiveFiles(const std::vector<std::string>& names);

  [[nodiscard]] bool has_data() const { return !segments.empty() || !parts.empty(); }
  /// The last parts of all copies, oldest first.
  [[nodiscard]] std::vector<CopyPartName> copies() const;
  /// The first part that the copy which ends with `last` lacks.
  [[nodiscard]] std::optional<CopyPartName> missing_part(const CopyPartName& last) const;

  std::vector<SegmentName> segments;
  std::vector<CopyPartName> parts;
  std::vector<History> claims;
};

}  // namespace conclave::backup
