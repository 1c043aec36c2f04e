#include "housekeeping.hpp"

#include <algorithm>
#include <utility>

#include "conclave/backup/chain.hpp"
#include "conclave/backup/entry_stamp.hpp"

namespace conclave::uploader {
namespace {

/// Larger segments are not merged: uploading them again would cost more than their number does.
constexpr std::uint64_t small_segment_bytes = 256 << 10;
constexpr std::uint64_t merged_segment_bytes = 4 << 20;

backup::SegmentName merged_name(const std::vector<backup::SegmentName>& run) {
  return {run.front().first, Term(), run.front().starts_chain, run.back().last, true};
}

}  // namespace

void Housekeeping::plan(const Retention& retention) {
  removals_.clear();
  const std::size_t expired = plan_expiry(retention);
  plan_removal_of_sources(expired);
  if (merges_.empty()) plan_merges(expired);
}

void Housekeeping::cancel() {
  merges_.clear();
  sources_.clear();
  removals_.clear();
}

Index Housekeeping::take_merged_from() { return std::exchange(merged_from_, Index()); }

/// Without a readable segment the snapshot ages from now on, so that damage delays its expiry but does not prevent it.
ClusterTime Housekeeping::stamp_of(Index snapshot, ClusterTime now) {
  Stamp& stamp = stamps_.try_emplace(snapshot, Stamp{now}).first->second;
  if (stamp.is_final || snapshot.is_zero()) return stamp.time;
  const auto step = backup::SegmentCursor(inventory_.names().segments, snapshot.prev()).next(snapshot.prev());
  if (!step) return stamp.time;
  const auto file = target_.store->get(text_of(step->name));
  if (!file) return stamp.time;
  stamp.is_final = true;
  const auto segment = backup::read_segment(*file, target_.key.get());
  if (segment && segment->entries.back()->id.index >= snapshot)
    stamp.time = cluster_time_from_millis(backup::stamp_at(*segment, snapshot));
  return stamp.time;
}

std::size_t Housekeeping::plan_expiry(const Retention& retention) {
  if (retention.cluster_time.time_since_epoch() < retention.keep) return 0;  // also while the cluster time is not known
  const backup::BackupFiles& files = inventory_.names();
  // The newest snapshot that is older than all that is to be kept: it and what follows it stay.
  Index base;
  for (const backup::SnapshotPartName& snapshot : files.snapshots()) {
    const auto state = inventory_.state_of(text_of(snapshot));
    if (state == Inventory::File::State::unread) break;
    if (snapshot.end->made > retention.wall_millis - retention.keep.count()) continue;
    if (state == Inventory::File::State::bad || files.missing_part(snapshot)) continue;
    if (retention.cluster_time - stamp_of(snapshot.index, retention.cluster_time) >= retention.keep) base = snapshot.index;
  }
  stamps_.erase(stamps_.begin(), stamps_.lower_bound(base));
  // The last part goes first, so that no restore takes the rest for a damaged snapshot.
  for (auto part = files.parts.rbegin(); part != files.parts.rend(); ++part)
    if (part->index < base) removals_.push_back(text_of(*part));
  std::size_t count = 0;
  for (; !base.is_zero() && count + 1 < files.segments.size(); ++count) {
    const backup::SegmentName& segment = files.segments[count];
    if ((segment.has_range() ? segment.last.next() : files.segments[count + 1].first) > base.next()) break;
    if (inventory_.state_of(text_of(segment)) == Inventory::File::State::unread) break;
    removals_.push_back(text_of(segment));
  }
  return count;
}

void Housekeeping::plan_removal_of_sources(std::size_t from) {
  const auto& segments = inventory_.names().segments;
  for (std::size_t i = from; i < segments.size(); ++i) {
    const backup::SegmentName& merged = segments[i];
    if (!merged.merged) continue;
    std::size_t first = i;
    while (first > from && segments[first - 1].first == merged.first) --first;
    Inventory::File* file = nullptr;
    for (std::size_t j = first; j < segments.size() && segments[j].first <= merged.last; ++j) {
      const backup::SegmentName& source = segments[j];
      const bool restarts_chain = source.starts_chain && !(merged.starts_chain && source.first == merged.first);
      if (source.merged || !source.has_range() || source.last > merged.last || restarts_chain) continue;
      if (file == nullptr) file = inventory_.find(text_of(merged));
      if (file->state == Inventory::File::State::inherited) file->state = Inventory::File::State::unread;
      if (file->state != Inventory::File::State::good || SteadyClock::now() - file->read_at < tuning_.keep_merged_sources) break;
      if (inventory_.state_of(text_of(source)) == Inventory::File::State::unread) break;
      removals_.push_back(text_of(source));
    }
  }
}

void Housekeeping::plan_merges(std::size_t from) {
  const auto& segments = inventory_.names().segments;
  Run run;
  std::uint64_t bytes = 0;
  const auto close_run = [&] {
    if (run.size() > 1 && run.back().last > unmergeable_to_) merges_.push_back(run);
    run.clear();
    bytes = 0;
  };
  Index merged_to;
  for (std::size_t i = from; i < segments.size(); ++i) {
    const backup::SegmentName& segment = segments[i];
    if (segment.merged) merged_to = std::max(merged_to, segment.last);
    const bool superseded = i + 1 < segments.size() && segments[i + 1].first == segment.first;
    if (superseded && segment.has_range()) continue;
    const bool candidate = segment.has_range() && segment.last > merged_to;
    const Inventory::File* const file = candidate ? inventory_.find(text_of(segment)) : nullptr;
    const bool small = file != nullptr && file->bytes < small_segment_bytes && file->state != Inventory::File::State::bad;
    if (!run.empty() && (!small || segment.starts_chain || segment.first != run.back().last.next())) close_run();
    if (!small) continue;
    run.push_back(segment);
    bytes += file->bytes;
    if (run.size() >= tuning_.merge_files || bytes >= merged_segment_bytes) close_run();
  }
}

Result<void> Housekeeping::merge_step() {
  const Run& run = merges_.front();
  const backup::SegmentName& next = run[sources_.size()];
  const auto file = target_.store->get(text_of(next));
  if (!file) return fail(file.error());
  auto source = backup::read_segment(*file, target_.key.get());
  if (!source || !check_name(*source, next)) {
    // Reading it back records what is wrong with it, and the next plan leaves it out.
    if (Inventory::File* const known = inventory_.find(text_of(next))) known->state = Inventory::File::State::unread;
    cancel();
    return {};
  }
  sources_.push_back(std::move(*source));
  if (sources_.size() < run.size()) return {};
  const auto merged = backup::merge_segments(std::exchange(sources_, {}), target_.key.get());
  if (merged) {
    if (auto put = target_.store->put(text_of(merged_name(run)), *merged); !put) return put;
    if (merged_from_.is_zero()) merged_from_ = run.front().first;
  } else {
    unmergeable_to_ = run.back().last;
  }
  merges_.pop_front();
  return {};
}

Result<void> Housekeeping::step() {
  Result<void> done;
  if (!merges_.empty()) done = merge_step();
  if (done && !removals_.empty()) {
    done = target_.store->remove(removals_.front());
    if (done) inventory_.forget(removals_.front());
    removals_.pop_front();
  }
  if (done) return {};
  cancel();
  // A source may have expired since the merge was planned.
  return done.error().code == Errc::key_not_found ? Result<void>() : done;
}

}  // namespace conclave::uploader
