#include "conclave/backup/chain.hpp"

#include <algorithm>

namespace conclave::backup {
namespace {

/// Among the newest segments without a range, two leaders may both have uploaded the end of the log.
constexpr std::size_t overlapping_max = 4;

}  // namespace

SegmentCursor::SegmentCursor(std::span<const SegmentName> segments, Index start) : segments_(segments) {
  Index restarted_at;
  for (std::size_t i = 0; i < segments.size() && segments[i].first <= start.next(); ++i) {
    // Two older leaders may have started at the same entry, and either file may be the longer one.
    if (!segments[i].starts_chain || (segments[i].first == restarted_at && !segments[i].has_range())) continue;
    restart_ = i;
    restarted_at = segments[i].first;
  }
}

bool SegmentCursor::is_needed(std::size_t position, Index reached) const {
  const SegmentName& segment = segments_[position];
  const auto rest = segments_.subspan(position + 1);
  if (segment.has_range()) return segment.last > reached && (rest.empty() || rest.front().first != segment.first);
  if (position < restart_) return false;
  const auto later = std::ranges::find_if(rest, [&](const SegmentName& other) { return other.first > segment.first; });
  return rest.size() < overlapping_max || later == rest.end() || later->first > reached.next();
}

std::optional<SegmentCursor::Step> SegmentCursor::next(Index reached) {
  bool chained = true;
  while (position_ < segments_.size()) {
    const std::size_t position = position_++;
    if (is_needed(position, reached)) return Step{segments_[position], chained};
    chained = chained && !segments_[position].starts_chain;
  }
  return std::nullopt;
}

std::optional<Index> SegmentCursor::following() const {
  return position_ < segments_.size() ? std::optional(segments_[position_].first) : std::nullopt;
}

SnapshotPartName oldest_connected_snapshot(const BackupFiles& files, const SnapshotPartName& newest) {
  Index run_start(1), reached;
  for (std::size_t i = 0; i < files.segments.size() && files.segments[i].first <= newest.index; ++i) {
    const SegmentName& segment = files.segments[i];
    if (segment.first > reached.next()) run_start = segment.first;
    Index last = segment.last;
    if (!segment.has_range()) {
      const SegmentName* const next = i + 1 < files.segments.size() ? &files.segments[i + 1] : nullptr;
      last = next == nullptr ? newest.index : next->starts_chain ? segment.first : next->first.prev();
    }
    reached = std::max(reached, last);
  }
  if (reached < newest.index) return newest;
  for (const SnapshotPartName& snapshot : files.snapshots())
    if (snapshot.index < newest.index && snapshot.index.next() >= run_start && !files.missing_part(snapshot)) return snapshot;
  return newest;
}

}  // namespace conclave::backup
