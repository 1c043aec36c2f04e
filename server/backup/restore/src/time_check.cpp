#include "time_check.hpp"

#include <algorithm>
#include <utility>

#include "conclave/backup/chain.hpp"
#include "conclave/backup/entry_stamp.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/engine/types.hpp"

namespace conclave::restore {
namespace {

constexpr std::int64_t tolerance_millis = engine::clock_tolerance.count();

/// Entries of one segment whose time of day is their stamp plus the same offset. Cluster time can stand still but never runs
/// ahead, so with correct clocks the offset never falls.
struct Stretch {
  backup::SegmentName file;
  Index first;
  Index last;
  std::int64_t first_stamp = 0;
  std::int64_t last_stamp = 0;
  std::int64_t offset = 0;
};
using Stretches = std::vector<Stretch>;

Result<backup::Segment> load_segment(const LocationReader& reader, const backup::SegmentName& name) {
  const auto file = reader.store().get(text_of(name));
  if (!file) return fail(file.error());
  return backup::read_segment(*file, reader.reading().key, reader.reading().allow_unencrypted);
}

/// The entries after the first index, up to the second or the end. The nearest snapshots may be misdated themselves.
std::pair<Index, std::optional<Index>> range_around(const LocationReader& reader, std::int64_t millis, Index snapshot) {
  const auto all = reader.files().snapshots();
  const auto later = std::ranges::find_if(all, [&](const backup::SnapshotPartName& one) { return one.end->made > millis; });
  const auto chosen = std::ranges::find(all, snapshot, &backup::SnapshotPartName::index);
  CONCLAVE_ASSERT(chosen != all.end());
  const Index first = (later - all.begin() > 2 ? later - 2 : all.begin())->index;
  return {first.is_zero() ? first : first.prev(), all.end() - chosen > 2 ? std::optional((chosen + 2)->index) : std::nullopt};
}

Stretches read_stretches(const LocationReader& reader, Index reached, std::optional<Index> end,
                         std::vector<std::string>& warnings) {
  Stretches stretches;
  backup::SegmentCursor cursor(reader.files().segments, reached);
  for (auto step = cursor.next(reached); step && (!end || reached < *end); step = cursor.next(reached)) {
    const auto segment = load_segment(reader, step->name);
    if (!segment) {
      // The restore may not need this file, and reports it if it does. One that is gone has just been merged, or has expired.
      const Errc code = segment.error().code;
      if (code == Errc::key_not_found) continue;
      if (warnings.empty()) warnings.push_back("cannot check the times in " + text_of(step->name) + ": " + segment.error().context);
      if (code == Errc::corruption || code == Errc::unauthenticated) continue;
      break;  // every further request might wait for its timeout
    }
    auto offsets = segment->time.earlier;
    offsets.push_back({segment->entries.back()->id.index, segment->time.made - segment->time.stamp});
    for (const auto& [last, offset] : offsets) {
      const Index first = std::max(reached.next(), step->name.first);
      if (last < first) continue;
      stretches.push_back({step->name, first, last, stamp_at(*segment, first), stamp_at(*segment, last), offset});
      reached = last;
    }
  }
  return stretches;
}

/// Corrects the offsets so that they never fall: lowers those before each fall.
Stretches assuming_ahead(Stretches stretches) {
  for (std::size_t i = stretches.size(); i-- > 1;)
    if (stretches[i - 1].offset > stretches[i].offset + tolerance_millis) stretches[i - 1].offset = stretches[i].offset;
  return stretches;
}

/// Likewise, but raises those after each fall.
Stretches assuming_behind(Stretches stretches) {
  for (std::size_t i = 1; i < stretches.size(); ++i)
    if (stretches[i - 1].offset > stretches[i].offset + tolerance_millis) stretches[i].offset = stretches[i - 1].offset;
  return stretches;
}

const Stretch* stretch_after(const Stretches& stretches, std::int64_t millis) {
  const auto found = std::ranges::find_if(stretches, [&](const Stretch& one) { return one.last_stamp + one.offset > millis; });
  return found == stretches.end() ? nullptr : &*found;
}

Index first_entry_after(const LocationReader& reader, const Stretches& stretches, std::int64_t millis) {
  const Stretch* const stretch = stretch_after(stretches, millis);
  if (stretch == nullptr) return stretches.back().last.next();
  const auto segment = load_segment(reader, stretch->file);
  Index index = stretch->first;
  while (segment && index < stretch->last && stamp_at(*segment, index) + stretch->offset <= millis) index = index.next();
  return index;
}

}  // namespace

std::string moment_text(std::int64_t millis) { return backup::text_of_time(backup::TimeOfDay(milliseconds(millis))); }

TimeCheck check_time(const LocationReader& reader, std::int64_t millis, Index snapshot) {
  TimeCheck check;
  const auto [start, end] = range_around(reader, millis, snapshot);
  const Stretches stretches = read_stretches(reader, start, end, check.warnings);

  std::string fall;
  bool is_near = false;
  for (std::size_t i = 1; i < stretches.size() && !is_near; ++i) {
    const Stretch& before = stretches[i - 1];
    const Stretch& after = stretches[i];
    const std::int64_t size = before.offset - after.offset;
    if (size <= tolerance_millis) continue;
    const std::int64_t from = after.first_stamp + before.offset;
    fall = "the backup's times go back from " + moment_text(from) + " to " + moment_text(from - size);
    // The times that occur twice, and as much again on each side for the period in which the clock was wrong.
    is_near = millis >= before.last_stamp + after.offset - size && millis <= from + size;
  }
  if (!fall.empty()) check.warnings.push_back(fall + ", so a leader's clock was wrong; check that this is the state that you want");

  const bool is_misdated = std::ranges::any_of(stretches, [&](const Stretch& one) {
    const std::int64_t stamp = one.last <= snapshot ? one.last_stamp : one.first_stamp;
    return one.first <= snapshot && stamp + one.offset > millis + tolerance_millis;
  });
  if (is_near || is_misdated) {
    check.ambiguity = {is_near ? fall : "the backup's times go back at a snapshot, which is dated before writes that it contains",
                       std::max(snapshot.next(), first_entry_after(reader, assuming_ahead(stretches), millis)),
                       first_entry_after(reader, assuming_behind(stretches), millis)};
  }
  // A clock that is still ahead has left no fall yet.
  const std::int64_t now = backup::time_now().time_since_epoch().count();
  const Stretch* const next = stretch_after(stretches, millis);
  if (next != nullptr && next->first_stamp + next->offset > now + tolerance_millis &&
      stretches.back().offset + tolerance_millis >= next->offset)
    check.future_millis = next->first_stamp + next->offset;
  return check;
}

}  // namespace conclave::restore
