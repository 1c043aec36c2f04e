#include "history_reader.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::storage {
namespace {

/// A read ends when it has looked at so many times the bytes that it may give, so that it does not hold up the thread.
constexpr std::size_t looked_factor = 16;
/// What a search of the index counts for among those bytes.
constexpr std::size_t search_bytes = 16 << 10;
/// A read also ends when it has searched so many revisions. Watches that resume together then go through the index side by side, and
/// find each segment in the database's small cache.
constexpr std::uint64_t searched_revisions_max = 32'768;
/// Looking at so many entries of the index costs about as much as reading one row.
constexpr std::size_t search_entries_min = 1024;
constexpr std::size_t row_bytes_per_entry = 16;
constexpr std::size_t recent_batches_max = 64;

/// Gathers the events that a watch wants.
class EventGatherer {
 public:
  EventGatherer(StateWriter& writer, const mvcc::WatchSpec& wanted, Revision from, const engine::HistoryLimits& limits)
      : writer_(writer), wanted_(wanted), resumed_(from), limits_(limits), next_(std::max(from, Revision(1))) {
    const auto& recent = writer.recent_history();
    written_ = recent.empty() ? writer.handed().revision : recent.front().batches.front()->revision.prev();
    begun_ = !recent.empty() && recent.front().part != 0 ? written_.next() : written_;
  }

  /// Adds revisions up to `to`, until a limit is reached.
  Result<void> gather(Revision to) {
    to_ = to;
    const Revision indexed = std::min({to, written_, writer_.table().indexed()});
    while (!is_done()) {
      const Revision before = next_;
      // Waiting for the index to be built would hold up the thread, and fail at damage that this watch does not need to read.
      auto done = next_ <= indexed ? gather_indexed(indexed) : next_ <= begun_ ? read_rows(next_, begun_) : gather_recent();
      if (!done.has_value()) return done;
      CONCLAVE_ASSERT(is_full_ || next_ > before);
    }
    return {};
  }

  [[nodiscard]] const HistoryCost& cost() const { return cost_; }

  Result<engine::HistoryRead> finish(std::uint64_t token, Revision from) {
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
    engine::HistoryRead answer{token, from, {}, false, next_ > from ? next_.prev() : Revision(), rest_};
    for (mvcc::EventBatch& batch : batches_) answer.batches.push_back(std::make_shared<const mvcc::EventBatch>(std::move(batch)));
    return answer;
  }

 private:
  [[nodiscard]] bool is_done() const {
    return is_full_ || next_ > to_ || looked_ / looked_factor > limits_.bytes_max || searched_ >= searched_revisions_max;
  }

  /// A segment of the index is ordered by key, so a search costs all watched keys in it, however few revisions this read can take.
  /// It therefore gives up early, and rows are read in order instead. Rows that had nothing for the watch pay for a search that goes
  /// twice as far. So a read costs a small multiple of the cheaper way, and a busy watch only its rows.
  Result<void> gather_indexed(Revision last) {
    const Revision first = next_;
    const std::size_t entries_max = search_entries_min + wasted_ / row_bytes_per_entry;
    const auto found = writer_.table().find_revisions(wanted_, {first, last, entries_max});
    if (!found.has_value()) return fail(found.error());
    cost_.comparisons += found->entries;
    if (!found->revisions) return read_rows(first, found->until, wasted_ + entries_max * row_bytes_per_entry);
    auto done = read_revisions(*found->revisions, found->until);
    looked_ += search_bytes;
    searched_ += next_.minus(first);
    return done;
  }

  Result<void> gather_recent() {
    const auto found = writer_.recent_batches().find(wanted_, next_, recent_batches_max);
    cost_.comparisons += found.comparisons;
    std::vector<Revision> revisions;
    for (const auto& batch : found.batches) {
      if (batch->revision <= to_) revisions.push_back(batch->revision);
    }
    return read_revisions(revisions, found.next == next_ ? to_ : std::min(to_, found.next.prev()));
  }

  /// The watch wants no other revisions up to `until`.
  Result<void> read_revisions(const std::vector<Revision>& revisions, Revision until) {
    for (const Revision revision : revisions) {
      if (revision < next_) continue;  // it shares a row with the one before
      if (auto done = read_rows(revision, revision); !done.has_value() || is_done()) return done;
    }
    next_ = std::max(next_, until.next());
    return {};
  }

  /// Reads the rows that have the revisions in [first, last], or fewer, but does not stop between the parts of a revision unless the
  /// answer is full. With `wasted_max`, it counts useless rows as wasted and stops at that sum.
  Result<void> read_rows(Revision first, Revision last, std::optional<std::size_t> wasted_max = {}) {
    next_ = first;
    const auto needs_row = [&](Revision row_last) {
      return row_last < next_ || (next_ <= last && !is_done() && wasted_ < wasted_max.value_or(SIZE_MAX));
    };
    Result<bool> more = true;
    if (first <= begun_) {
      const std::string start = codec::history_key(first, first == resumed_ ? limits_.start.part : 0);
      auto scanned = writer_.table().scan_places(
          state_key(codec::Table::history, {}), start, [&](ByteView key, Revision row_last, const HistoryPlace& place) {
            more = needs_row(row_last);
            if (!*more) return false;
            const std::size_t bytes_before = bytes_;
            more = add_stored(key, place, first);
            (wasted_max && bytes_ == bytes_before ? wasted_ : looked_) += place.bytes;
            return more.value_or(false);
          });
      if (!scanned.has_value()) return scanned;
      if (!more.has_value()) return fail(more.error());
      if (!*more) return {};
    }
    const auto& recent = writer_.recent_history();
    for (auto row = std::ranges::lower_bound(recent, first, {}, &mvcc::HistoryRow::last); row != recent.end(); ++row) {
      if (!needs_row(row->last) || !add(*row, first)) return {};
    }
    next_ = to_.next();
    return {};
  }

  Result<bool> add_stored(ByteView key, const HistoryPlace& place, Revision first) {
    const auto bytes = writer_.table().history_files().read(place);
    if (!bytes.has_value()) return fail(bytes.error());
    const auto row = codec::decode_stored_row(codec::Table::history, key, *bytes);
    if (!row.has_value()) return fail(row.error());
    return add(std::get<mvcc::HistoryRow>(*row), first);
  }

  /// Adds the row's revisions from `first` on. False: later rows are of no use.
  bool add(const mvcc::HistoryRow& row, Revision first) {
    if (row.last == resumed_ && row.part < limits_.start.part) return true;
    for (const auto& batch : row.batches) cost_.events += batch->events.size();
    for (const auto& batch : row.batches) {
      if (batch->revision < first) continue;
      next_ = std::min(batch->revision, to_.next());
      if (next_ > to_) return false;
      is_full_ = !add(*batch, row.part);
      if (is_full_) return false;
      next_ = next_.next();
    }
    return true;
  }

  /// False: it does not fit. Then the first revision with events is cut, and any other is left for the next read.
  bool add(const mvcc::EventBatch& batch, std::uint32_t part) {
    const bool resumes = batch.revision == resumed_ && part == limits_.start.part;
    for (std::size_t next = resumes ? limits_.start.event : 0; next < batch.events.size(); ++next) {
      const mvcc::Event& event = batch.events[next];
      if (!wanted_.wants(event)) continue;
      if (batches_.empty() || batches_.back().revision != batch.revision) batches_.push_back({batch.revision, {}, batch.user});
      bytes_ += resolved_size(event.kv) + (wanted_.want_previous ? resolved_size(event.prev) : 0);
      const bool is_first = batches_.size() == 1;
      if (is_first ? bytes_ > limits_.revision_bytes_max && !batches_.back().events.empty() : bytes_ > limits_.bytes_max) {
        if (is_first) rest_ = {part, next};
        if (!is_first) batches_.pop_back();
        return false;
      }
      batches_.back().events.push_back(event);
    }
    return true;
  }

  StateWriter& writer_;
  const mvcc::WatchSpec& wanted_;
  Revision resumed_;  // to which `limits_.start` belongs
  engine::HistoryLimits limits_;
  Revision next_;  // all wanted events before it are gathered
  Revision to_;
  Revision written_;  // the last revision that is wholly in the table
  Revision begun_;    // the last that is at least partly there
  std::optional<engine::EventPosition> rest_;
  std::vector<mvcc::EventBatch> batches_;
  std::size_t bytes_ = 0;
  std::size_t looked_ = 0;
  std::size_t wasted_ = 0;  // bytes; not among looked_, so that a small read can pay for the search of a whole segment
  std::uint64_t searched_ = 0;
  HistoryCost cost_;
  bool is_full_ = false;
};

}  // namespace

Result<engine::HistoryRead> read_history(StateWriter& writer, std::uint64_t token, const mvcc::WatchSpec& wanted, Revision from,
                                         Revision to, const engine::HistoryLimits& limits, HistoryCost* cost) {
  if (from < writer.handed().compacted) return engine::HistoryRead{token, from, {}, true};
  EventGatherer gatherer(writer, wanted, from, limits);
  if (const auto done = gatherer.gather(to); !done.has_value()) return fail(done.error());
  if (cost != nullptr) *cost = {cost->events + gatherer.cost().events, cost->comparisons + gatherer.cost().comparisons};
  return gatherer.finish(token, from);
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
