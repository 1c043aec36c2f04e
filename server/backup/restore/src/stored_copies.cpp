#include "conclave/restore/stored_copies.hpp"

#include <algorithm>

#include "conclave/backup/origin.hpp"
#include "conclave/backup/segment.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "location_reader.hpp"

namespace conclave::restore {
namespace {

Result<backup::Segment> fetch_segment(const LocationReader& reader, const backup::SegmentName& name) {
  const auto file = reader.store().get(text_of(name));
  auto segment = file ? backup::read_segment(*file, reader.reading().key) : fail(file.error());
  return segment ? std::move(segment) : reader.bad_file(text_of(name), segment.error());
}

Result<HistoryId> history_of(const LocationReader& reader, const backup::SnapshotPartName& snapshot) {
  backup::ChecksummedReader checksummed(reader.reading().key);
  const std::string name = text_of(part_of(snapshot, 0));
  const auto file = reader.store().get(name);
  auto fed = file ? checksummed.feed(*file, [](ByteView) { return Result<void>(); }) : fail(file.error());
  if (fed) fed = snapshot.part == 0 ? checksummed.finish() : checksummed.next_file();
  if (!fed) return reader.bad_file(name, fed.error());
  return backup::history_in(checksummed.head().value_or(backup::Labels()));
}

/// Adds the ids and the position to `copy`. Requires a snapshot.
Result<StateCopy> copy_in_timeline(const LocationReader& reader, StateCopy copy, std::string* damage) {
  const backup::SnapshotPartName snapshot = reader.files().snapshots().back();
  copy.index = snapshot.index;
  copy.revision = snapshot.end->revision;
  copy.millis = snapshot.end->made;
  std::optional<backup::Segment> segment;
  for (auto name = reader.files().segments.rbegin(); name != reader.files().segments.rend() && !segment; ++name) {
    auto fetched = fetch_segment(reader, *name);
    if (fetched) {
      segment = std::move(*fetched);
    } else if (damage != nullptr && fetched.error().code == Errc::corruption) {
      *damage = fetched.error().context;
    } else {
      return fail(fetched.error());
    }
  }
  const auto history = segment ? Result<HistoryId>(segment->history) : history_of(reader, snapshot);
  if (!history) return fail(history.error());
  if (segment) {
    const raft::EntryId last = segment->entries.back()->id;
    if (last.index > copy.index) copy.revision = {};
    if (last.index >= copy.index)
      std::tie(copy.term, copy.index, copy.millis) = std::tie(last.term, last.index, segment->time.made);
  }
  copy.history.cluster = history->cluster;
  copy.history.timeline = history->timeline;
  return copy;
}

}  // namespace

Result<std::vector<StateCopy>> copies_in_backup(const std::string& location, const std::string& endpoint, const backup::Key* key) {
  auto timelines = location::timelines_at(location, endpoint);
  return timelines ? copies_of(std::move(*timelines), endpoint, key, nullptr) : fail(timelines.error());
}

Result<std::vector<StateCopy>> copies_of(location::Timelines timelines, const std::string& endpoint, const backup::Key* key,
                                         std::string* damage) {
  for (evidence::BackupTimeline& timeline : timelines.all) {
    const auto store = location::open_location(timeline.copy.place, endpoint);
    if (!store) return fail(store.error());
    const Reading reading{key};
    LocationReader reader(**store, reading);
    if (auto listed = reader.list(); !listed) return fail(listed.error());
    if (reader.files().snapshots().empty()) continue;
    const bool is_last = &timeline == &timelines.all.back();
    auto copy = copy_in_timeline(reader, timeline.copy, is_last ? damage : nullptr);
    // An earlier timeline may have an earlier key.
    if (!copy && is_last) return fail(copy.error());
    if (copy) timeline.copy = std::move(*copy);
  }
  std::erase_if(timelines.all, [](const evidence::BackupTimeline& timeline) { return timeline.copy.index.is_zero(); });
  evidence::rank_timelines(timelines.all);
  std::vector<StateCopy> copies;
  for (evidence::BackupTimeline& timeline : timelines.all) copies.push_back(std::move(timeline.copy));
  return copies;
}

Result<StateCopy> copy_at(const std::string& place, const std::string& endpoint, const backup::Key* key,
                          const std::atomic<bool>* over) {
  const auto store = location::open_location(place, endpoint, over);
  if (!store) return fail(store.error());
  const Reading reading{key};
  LocationReader reader(**store, reading);
  if (auto listed = reader.list(); !listed) return fail(listed.error());
  if (reader.files().snapshots().empty()) return fail(Errc::key_not_found, place + " has no snapshot");
  std::string damage;
  return copy_in_timeline(reader, {.kind = StateCopy::Kind::backup, .place = place}, &damage);
}

Result<StateCopy> copy_in_snapshot(const std::filesystem::path& file) {
  const auto labels = backup::read_labels(file);
  if (!labels) return fail(labels.error());
  const backup::SnapshotTotals totals = backup::totals_in(*labels);
  return StateCopy{.kind = StateCopy::Kind::snapshot,
                   .place = file.string(),
                   .history = {{ClusterId(backup::number_in(*labels, "cluster")), backup::origin_in(*labels).timeline}},
                   .term = totals.term,
                   .index = totals.index,
                   .revision = totals.revision,
                   .millis = static_cast<std::int64_t>(backup::number_in(*labels, "made"))};
}

StateCopy with_position_of(const RestoredState& state, StateCopy copy) {
  copy.history.cluster = state.cluster;
  copy.history.timeline = state.timeline;
  copy.term = state.meta.applied_term;
  copy.index = state.meta.applied;
  copy.revision = state.meta.revision;
  copy.millis = std::max(state.damage.empty() ? copy.millis : 0, state.millis.value_or(0));
  return copy;
}

}  // namespace conclave::restore
