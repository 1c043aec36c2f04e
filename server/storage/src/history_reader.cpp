#include "history_reader.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace conclave::storage {
namespace {

/// A read ends when it has looked at so many times the bytes that it may give, so that it does not hold up the thread.
constexpr std::size_t looked_factor = 16;
constexpr std::size_t key_revisions_max = 256;
constexpr std::size_t large_batch_bytes = 8 << 20;

/// Gathers the events that a watch wants, in whole revisions.
class EventGatherer {
 public:
  EventGatherer(StateWriter& writer, const mvcc::WatchSpec& wanted, std::size_t bytes_max)
      : writer_(writer), wanted_(wanted), bytes_max_(bytes_max) {}

  /// Adds the revisions in [from, to]. False: it was full before the last of them.
  Result<bool> gather(Revision from, Revision to) {
    from_ = from;
    to_ = to;
    bool more = true;
    const auto scanned = writer_.table().scan_stored(
        state_key(codec::Table::history, codec::history_key(from)), std::numeric_limits<std::uint64_t>::max(),
        [&](codec::Table table, ByteView key, ByteView value) -> Result<bool> {
          if (table != codec::Table::history) return false;
          const auto row = codec::decode_stored_row(table, key, value);
          if (!row.has_value()) return fail(row.error());
          looked_ += value.size();
          return more = add(std::get<mvcc::HistoryRow>(*row));
        });
    if (!scanned.has_value()) return fail(scanned.error());
    for (auto row = writer_.recent_history().begin(); more && row != writer_.recent_history().end(); ++row) more = add(*row);
    if (!is_full_) covered_ = to;
    return !is_full_;
  }

  void cover(Revision revision) { covered_ = revision; }

  Result<engine::HistoryRead> finish(std::uint64_t token, Revision from, LargeBatches& large) {
    std::erase_if(large, [](const auto& entry) { return entry.second.expired(); });
    // Only the last revision can have made the answer so large.
    const bool is_large = bytes_ > large_batch_bytes && !batches_.empty();
    auto* const known = is_large ? &large[{batches_.back().revision, wanted_}] : nullptr;
    const mvcc::EventBatchPtr shared = known != nullptr ? known->lock() : nullptr;
    if (shared) batches_.pop_back();
    std::vector<mvcc::KeyValuePtr*> references;
    for (mvcc::EventBatch& batch : batches_) {
      for (mvcc::Event& event : batch.events) {
        if (wanted_.keys_only) drop_reference(event.kv);
        if (wanted_.keys_only || !wanted_.want_previous) drop_reference(event.prev);
        for (mvcc::KeyValuePtr* const kv : {&event.kv, &event.prev}) {
          if (*kv && is_reference(**kv)) references.push_back(kv);
        }
      }
    }
    if (auto done = writer_.table().values().resolve(std::move(references), HistoryFiles::Reading::cached); !done.has_value())
      return fail(done.error());
    engine::HistoryRead answer{token, from, {}, false, covered_};
    for (mvcc::EventBatch& batch : batches_) answer.batches.push_back(std::make_shared<const mvcc::EventBatch>(std::move(batch)));
    if (shared) answer.batches.push_back(shared);
    if (known != nullptr) *known = answer.batches.back();
    return answer;
  }

 private:
  /// False: later rows are of no use.
  bool add(const mvcc::HistoryRow& row) {
    for (const auto& batch : row.batches) {
      if (batch->revision < from_) continue;
      if (batch->revision > to_) return false;
      std::vector<mvcc::Event> events = mvcc::filtered(*batch, wanted_);
      for (const mvcc::Event& event : events) bytes_ += resolved_size(event.kv) + resolved_size(event.prev);
      const bool has_enough = (!batches_.empty() && bytes_ > bytes_max_) || looked_ / looked_factor > bytes_max_;
      is_full_ = has_enough && !covered_.is_zero() && row.part == 0;
      if (is_full_) return false;
      covered_ = batch->revision;
      if (events.empty()) continue;
      if (batches_.empty() || batches_.back().revision != batch->revision) batches_.push_back({batch->revision, {}, batch->user});
      std::ranges::move(events, std::back_inserter(batches_.back().events));
    }
    return true;
  }

  StateWriter& writer_;
  const mvcc::WatchSpec& wanted_;
  std::size_t bytes_max_;
  Revision from_;
  Revision to_;
  Revision covered_;
  std::vector<mvcc::EventBatch> batches_;
  std::size_t bytes_ = 0;
  std::size_t looked_ = 0;
  bool is_full_ = false;
};

/// Reads only the revisions in which the key changed. All up to `to` are in the table.
Result<void> gather_one_key(StateWriter& writer, ByteView key, Revision from, Revision to, EventGatherer& gatherer) {
  std::vector<Revision> revisions;
  const mvcc::KeyRange keys = mvcc::KeyRange::of({mvcc::KeySelector::Kind::single, key, {}});
  auto done = writer.table().scan_changes(keys, from.prev(), to, VersionIndex::Keys::all, [&](ByteView, const VersionIndex::Changes& changes) {
    const std::size_t end = changes.first_after(to);
    for (std::size_t i = changes.first_after(from.prev()); i < end && revisions.size() < key_revisions_max; ++i)
      revisions.push_back(changes[i].revision);
    if (revisions.size() == key_revisions_max) to = revisions.back();  // ends the scan
  });
  if (!done.has_value()) return done;
  for (const Revision revision : revisions) {
    const auto more = gatherer.gather(revision, revision);
    if (!more.has_value()) return fail(more.error());
    if (!*more) return {};
  }
  if (revisions.size() < key_revisions_max) gatherer.cover(to);
  return {};
}

}  // namespace

Result<engine::HistoryRead> read_history(StateWriter& writer, std::uint64_t token, const mvcc::WatchSpec& wanted, Revision from,
                                         Revision to, std::size_t bytes_max, LargeBatches& large) {
  if (from < writer.handed().compacted) return engine::HistoryRead{token, from, {}, true};
  const auto& unwritten = writer.recent_history();
  const Revision written = unwritten.empty() ? writer.handed().revision : unwritten.front().batches.front()->revision.prev();
  EventGatherer gatherer(writer, wanted, bytes_max);
  if (wanted.kind == mvcc::KeySelector::Kind::single && !from.is_zero() && from <= std::min(to, written)) {
    if (auto done = gather_one_key(writer, wanted.begin, from, std::min(to, written), gatherer); !done.has_value())
      return fail(done.error());
  } else if (const auto done = gatherer.gather(from, to); !done.has_value()) {
    return fail(done.error());
  }
  return gatherer.finish(token, from, large);
}

std::size_t size_of(const mvcc::HistoryRow& row) {
  std::size_t bytes = 0;
  for (const auto& batch : row.batches) bytes += batch->size();
  return bytes;
}

void HistoryTail::add(mvcc::HistoryRow row) {
  bytes_ += size_of(row);
  rows_.push_back(std::move(row));
  while (bytes_ > bytes_max_ && rows_.size() > 1) {
    bytes_ -= size_of(rows_.front());
    rows_.pop_front();
  }
}

}  // namespace conclave::storage
