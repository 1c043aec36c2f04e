#include "conclave/backup/file_names.hpp"

#include <algorithm>
#include <charconv>

#include "conclave/base/format.hpp"
#include "conclave/base/text.hpp"

namespace conclave::backup {
namespace {

constexpr std::size_t digits = 16;
/// In the second number of a segment's name. No term is that large.
constexpr std::uint64_t range_bit = std::uint64_t{1} << 63;
constexpr std::uint64_t merged_bit = std::uint64_t{1} << 62;

std::string hexadecimal(std::uint64_t number) { return formatted("{:0{}x}", number, digits); }

bool take_hexadecimal(std::string_view& text, std::uint64_t& number) {
  if (text.size() < digits) return false;
  const auto [end, code] = std::from_chars(text.data(), text.data() + digits, number, 16);
  if (code != std::errc() || end != text.data() + digits) return false;
  text.remove_prefix(digits);
  return true;
}

}  // namespace

std::string text_of(const SegmentName& name) {
  const std::uint64_t second =
      name.has_range() ? range_bit | (name.merged ? merged_bit : 0) | name.last.value() : name.term.value();
  return prefix_of_segments(name.first) + "-" + hexadecimal(second) + (name.starts_chain ? "-anew" : "");
}

std::string prefix_of_segments(Index first) { return std::string(segment_prefix) + hexadecimal(first.value()); }
std::string prefix_of_snapshot(Index index) { return std::string(snapshot_prefix) + hexadecimal(index.value()); }

std::string claim_name(const HistoryId& history) {
  return std::string(claim_prefix) + hexadecimal(history.cluster.value()) + "-" + hexadecimal(history.timeline.value());
}

SnapshotPartName part_of(const SnapshotPartName& last, std::uint64_t number) {
  return number == last.part ? last : SnapshotPartName{last.index, number};
}

std::string text_of(const SnapshotPartName& name) {
  std::string text = prefix_of_snapshot(name.index) + "-" + hexadecimal(name.part);
  if (name.end)
    text += "-end-" + hexadecimal(name.end->revision.value()) + "-" + hexadecimal(static_cast<std::uint64_t>(name.end->made));
  return text;
}

std::optional<SegmentName> parse_segment_name(std::string_view text) {
  std::uint64_t first = 0, term = 0;
  const bool good =
      take_prefix(text, segment_prefix) && take_hexadecimal(text, first) && take_prefix(text, "-") && take_hexadecimal(text, term);
  const bool starts_chain = take_prefix(text, "-anew");
  if (!good || !text.empty()) return std::nullopt;
  if ((term & range_bit) == 0) return SegmentName{Index(first), Term(term), starts_chain};
  const Index last(term & ~(range_bit | merged_bit));
  if (first == 0 || last < Index(first)) return std::nullopt;
  return SegmentName{Index(first), Term(), starts_chain, last, (term & merged_bit) != 0};
}

std::optional<HistoryId> parse_claim_name(std::string_view text) {
  std::uint64_t cluster = 0, timeline = 0;
  const bool good = take_prefix(text, claim_prefix) && take_hexadecimal(text, cluster) && take_prefix(text, "-") &&
                    take_hexadecimal(text, timeline);
  if (!good || !text.empty()) return std::nullopt;
  return HistoryId{ClusterId(cluster), TimelineId(timeline)};
}

std::optional<SnapshotPartName> parse_snapshot_part_name(std::string_view text) {
  std::uint64_t index = 0, part = 0, revision = 0, made = 0;
  if (!take_prefix(text, snapshot_prefix) || !take_hexadecimal(text, index) || !take_prefix(text, "-") ||
      !take_hexadecimal(text, part))
    return std::nullopt;
  SnapshotPartName name{Index(index), part};
  if (text.empty()) return name;
  if (!take_prefix(text, "-end-") || !take_hexadecimal(text, revision) || !take_prefix(text, "-") ||
      !take_hexadecimal(text, made) || !text.empty())
    return std::nullopt;
  name.end = SnapshotPartName::End{Revision(revision), static_cast<std::int64_t>(made)};
  return name;
}

BackupFiles::BackupFiles(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (const auto segment = parse_segment_name(name)) segments.push_back(*segment);
    if (const auto part = parse_snapshot_part_name(name)) parts.push_back(*part);
    if (const auto claim = parse_claim_name(name)) claims.push_back(*claim);
  }
  std::ranges::sort(segments);
  std::ranges::sort(parts);
  std::ranges::sort(claims);
}

std::vector<SnapshotPartName> BackupFiles::snapshots() const {
  std::vector<SnapshotPartName> found;
  for (const SnapshotPartName& part : parts)
    if (part.end) found.push_back(part);
  return found;
}

std::optional<SnapshotPartName> BackupFiles::missing_part(const SnapshotPartName& last) const {
  for (SnapshotPartName part{last.index}; part.part < last.part; ++part.part)
    if (!std::ranges::binary_search(parts, part)) return part;
  return std::nullopt;
}

}  // namespace conclave::backup
