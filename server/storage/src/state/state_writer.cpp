#include "state_writer.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "conclave/mvcc/machine.hpp"

namespace conclave::storage {
namespace {

/// Rows may take so many times what counts as much: the longer they wait, the more changes of a row are written as one, and of a
/// row that waits only the place in a list is memory that would not be needed anyway.
constexpr std::size_t rows_factor = 2;

/// What a row of history may take unless a single batch takes more: who reads one batch reads its row.
constexpr std::size_t history_row_bytes = std::size_t{12} << 10;

/// A revision that takes more is cut into parts of this size, because who receives a snapshot holds a row in memory.
constexpr std::size_t part_bytes = std::size_t{1} << 20;
constexpr std::uint32_t parts_in_backlog = 16;

std::size_t size_of(const mvcc::Event& event) { return event.kv->size() + (event.prev ? event.prev->size() : 0); }

/// What a batch takes in a row, about, with its large values.
std::size_t size_of(const mvcc::EventBatch& batch) {
  std::size_t bytes = sizeof(mvcc::EventBatch) + batch.user.size();  // so that none counts as nothing
  for (const auto& event : batch.events) bytes += size_of(event);
  return bytes;
}

}  // namespace

StateWriter::StateWriter(StateTable table, const mvcc::MetaRow& on_disk, std::size_t chunk_bytes)
    : table_(std::move(table)),
      chunk_bytes_(chunk_bytes),
      on_disk_(on_disk),
      merged_(on_disk),
      handed_(on_disk),
      durable_(on_disk.applied) {}

void StateWriter::hand_over(mvcc::StateDelta delta) {
  if (delta.meta.applied <= handed_.applied) return;  // of the time before an installed snapshot
  handed_ = delta.meta;
  Waiting& waiting = waiting_.emplace_back(Waiting{std::move(delta)});
  for (auto& change : waiting.delta.changes) {
    auto* history = std::get_if<mvcc::HistoryRow>(&change);
    if (history == nullptr) continue;
    for (const auto& batch : history->batches) {
      for (const auto& event : batch->events) add_cost(event, waiting);
    }
    keep_history(std::move(*history));
  }
  waiting_bytes_ += waiting.bytes();
}

void StateWriter::replace_keys(std::vector<mvcc::KeyValuePtr> keys) {
  Waiting& waiting = waiting_.emplace_back(Waiting{.delta = {handed_, {}}, .has_all_keys = true, .all_keys = std::move(keys)});
  for (const mvcc::KeyValuePtr& kv : waiting.all_keys)
    waiting.rows += kv->size() - (kv->value().size() >= large_value_bytes ? kv->value().size() : 0);
  waiting_bytes_ += waiting.bytes();
}

void StateWriter::add_cost(const mvcc::Event& event, Waiting& waiting) {
  constexpr std::size_t event_overhead = 160;  // with the index of versions
  const auto is_large = [](const mvcc::KeyValue& kv) { return kv.value().size() >= large_value_bytes; };
  const bool is_put = event.kind == mvcc::EventKind::put;
  const std::size_t copied = is_large(*event.kv) ? 0 : event.kv->value().size();
  waiting.rows += (is_put ? row_overhead : tombstone_overhead) + event.kv->key().size() + copied;
  waiting.values += event.kv->value().size() - copied;
  waiting.history += event_overhead + 2 * event.kv->key().size() + copied;
  if (!event.prev) return;
  if (event.prev->mod_revision() > on_disk_.revision)
    waiting.superseded += row_overhead + event.prev->key().size() + (is_large(*event.prev) ? 0 : event.prev->value().size());
  // An older program may have left large values in the runs. Only a delete can meet many of them at once.
  const bool is_unwritten = !recent_.empty() && event.prev->mod_revision() >= recent_.front().batches.front()->revision;
  if (!is_large(*event.prev) || (!is_put && !is_unwritten && table_.values().refer_to(event.prev).value_or(event.prev) == event.prev))
    waiting.history += event.prev->value().size();
}

void StateWriter::keep_history(mvcc::HistoryRow row) {
  bool begin = true;
  for (auto& batch : row.batches) {
    const auto bytes = size_of(*batch);
    if (bytes > part_bytes) {
      keep_parts(*batch);
      begin = true;
      continue;
    }
    *backlog_bytes_ += bytes;
    if (begin || recent_sizes_.back() + bytes > history_row_bytes) {
      recent_.emplace_back();
      recent_sizes_.push_back(0);
    }
    begin = false;
    recent_sizes_.back() += bytes;
    recent_.back().last = batch->revision;
    recent_batches_.push(batch);
    recent_.back().batches.push_back(std::move(batch));
  }
}

void StateWriter::keep_parts(const mvcc::EventBatch& batch) {
  std::uint32_t part = 0;
  for (auto next = batch.events.begin(); next != batch.events.end(); ++part) {
    const auto first = next;
    std::size_t bytes = 0;
    for (; next != batch.events.end() && bytes < part_bytes; ++next) bytes += size_of(*next);
    mvcc::EventBatch some{batch.revision, {first, next}, batch.user};
    recent_.push_back({batch.revision, {std::make_shared<const mvcc::EventBatch>(std::move(some))}, part});
    recent_batches_.push(recent_.back().batches.front());
    recent_sizes_.push_back(bytes);
    if (part < parts_in_backlog) *backlog_bytes_ += bytes;
  }
}

void StateWriter::set_durable(Index durable) { durable_ = durable; }

std::size_t StateWriter::count_mergeable(const DiskRoom& room) const {
  const auto end = std::ranges::partition_point(waiting_, [&](const Waiting& one) { return one.delta.meta.applied <= durable_; });
  // Without any progress there would be no checkpoint, and the log could not be cut.
  const std::uint64_t least = small_checkpoint_bytes;
  std::uint64_t bytes = merged_bytes();
  auto next = waiting_.begin();
  // But those small steps add up, and must not take the last bytes of the disk.
  const std::uint64_t allowed = room.exhausted ? 0 : std::max(room.for_state, least);
  for (; next != end && bytes + next->bytes() <= allowed; ++next) bytes += next->bytes();
  if (next != end && next->delta.meta.revision < std::prev(end)->delta.meta.compacted) {
    // A row that is merged with its delete is never written. If this estimate is too low, fits() holds the checkpoint back.
    bytes = fits(room) ? merged_bytes() : 0;
    std::uint64_t rows = fits(room) ? bytes - owed_history_ : 0;
    std::uint64_t superseded = 0;
    for (auto one = waiting_.begin(); one != end; ++one) {
      bytes += one->bytes(std::prev(end)->delta.meta.compacted);
      rows += one->rows;
      superseded += one->superseded;
    }
    bytes -= std::min(rows, superseded);
    if (bytes <= std::max(room.for_reclaim, least)) next = end;
  }
  return static_cast<std::size_t>(next - waiting_.begin());
}

void StateWriter::merge(const DiskRoom& room) {
  std::size_t count = count_mergeable(room);
  lacks_room_ = count < waiting_.size() && waiting_[count].delta.meta.applied <= durable_;
  const bool merges = count > 0;
  for (; count > 0; --count) {
    const Waiting& next = waiting_.front();
    waiting_bytes_ -= next.bytes();
    owed_history_ += next.bytes(waiting_[count - 1].delta.meta.compacted) - next.rows;
    const auto& changes = next.delta.changes;
    for (const auto& change : changes) {
      if (const auto* erase = std::get_if<mvcc::HistoryErase>(&change))
        erase_below_ = std::max(erase_below_, codec::history_key(erase->below));
    }
    rows_.add(changes);
    if (next.has_all_keys) table_.clear_keys();
    for (const mvcc::KeyValuePtr& kv : next.all_keys) {
      const mvcc::Change change = mvcc::KeyRow{kv};
      rows_.add({&change, 1});
    }
    merged_ = next.delta.meta;
    waiting_.pop_front();
    merge_history();
  }
  if (merges && !fits(room)) rows_.drop_superseded();
  lacks_room_ = lacks_room_ || !fits(room);
}

void StateWriter::merge_history() {
  while (merged_history_ < recent_.size() && recent_[merged_history_].last <= merged_.revision) {
    history_bytes_ += recent_sizes_[merged_history_++];
  }
}

void StateWriter::drop_oldest_history() {
  if (recent_.front().part < parts_in_backlog) *backlog_bytes_ -= recent_sizes_.front();
  const double share = static_cast<double>(recent_sizes_.front()) / static_cast<double>(history_bytes_);
  owed_history_ -= static_cast<std::uint64_t>(share * static_cast<double>(owed_history_));
  history_bytes_ -= recent_sizes_.front();
  --merged_history_;
  recent_sizes_.pop_front();
  for (std::size_t count = recent_.front().batches.size(); count > 0; --count) recent_batches_.pop_oldest();
  recent_.pop_front();
}

/// Crash argument: the table is unlogged, so a crash returns it to the last checkpoint, whatever chunks came after. A checkpoint is
/// only written when clean(), that is when the transaction that holds the meta row is committed and nothing follows it.
Result<void> StateWriter::write_chunk() {
  if (history_is_merged()) {
    if (auto done = write_history(); !done.has_value() || history_is_merged() || !rows_.empty()) return done;
  }
  if (!erase_below_.empty()) {
    if (auto done = table_.erase_history(erase_below_); !done.has_value()) return done;
    erase_below_.clear();
    if (!rows_.empty()) return {};
  }
  auto rows = rows_.take(chunk_bytes_);
  for (auto& row : rows) {
    if (auto done = encode_large(row); !done.has_value()) return done;
  }
  const bool last = rows_.empty();
  std::vector<StateTable::Put> puts;
  puts.reserve(rows.size() + 1);
  for (const auto& row : rows) puts.push_back({row.key, row.value ? &*row.value : nullptr});
  const auto meta = codec::encode_meta(merged_);
  const auto meta_key = state_key(meta.table, meta.key);
  if (last) puts.push_back({meta_key, &meta.value});
  if (auto done = table_.write(std::move(puts)); !done.has_value()) return done;
  if (last) on_disk_ = merged_;
  return {};
}

Result<void> StateWriter::encode_large(PendingRows::Row& row) {
  if (!row.large) return {};
  const auto stored = table_.values().refer_to(row.large);
  if (!stored.has_value()) return fail(stored.error());
  row.value = codec::encode_key_value(**stored);
  if (*stored != row.large) codec::mark_references(*row.value);
  return {};
}

/// Where entries come one after the other, each holds a row of some hundred bytes. They wait one by one, because each is durable at
/// another time; those that are merged are written together, as far as a row may reach.
mvcc::HistoryRow StateWriter::next_row_of_history(std::size_t& next) const {
  mvcc::HistoryRow row = recent_[next];
  for (std::size_t bytes = recent_sizes_[next++]; next < merged_history_; ++next) {
    bytes += recent_sizes_[next];
    if (bytes > history_row_bytes || row.part != 0 || recent_[next].part != 0) break;
    row.last = recent_[next].last;
    row.batches.insert(row.batches.end(), recent_[next].batches.begin(), recent_[next].batches.end());
  }
  return row;
}

Result<void> StateWriter::write_history() {
  std::vector<codec::RowBytes> rows;
  std::size_t taken = 0;
  for (std::size_t bytes = 0; taken < merged_history_ && bytes < chunk_bytes_;) {
    const std::size_t first = taken;
    mvcc::HistoryRow row = next_row_of_history(taken);
    for (std::size_t i = first; i < taken; ++i) bytes += recent_sizes_[i];
    const auto refers = table_.values().store(row);
    if (!refers.has_value()) return fail(refers.error());
    if (row.last < merged_.compacted) continue;  // it was needed only to store and release large values
    rows.push_back(codec::encode_history(row));
    if (*refers) codec::mark_references(rows.back().value);
    rows.back().key = state_key(rows.back().table, rows.back().key);
  }
  if (auto done = table_.values().write(table_.session()); !done.has_value()) return done;
  std::vector<StateTable::Put> puts;
  puts.reserve(rows.size());
  for (const auto& row : rows) puts.push_back({row.key, &row.value});
  if (auto done = table_.write(std::move(puts)); !done.has_value()) return done;
  for (std::size_t i = 0; i < taken; ++i) drop_oldest_history();
  return {};
}

bool StateWriter::is_due(std::size_t bytes_max) const {
  return history_bytes_ > bytes_max / 4 || are_rows_due(bytes_max);
}

bool StateWriter::are_rows_due(std::size_t bytes_max) const { return rows_.cost() > rows_factor * bytes_max; }

Result<bool> StateWriter::write_early(std::size_t bytes_max) {
  // Rows that are not too many stay, also where history is: the more of them wait together, the fewer are written.
  rows_due_ = rows_.cost() > (rows_due_ ? rows_factor * bytes_max / 2 : rows_factor * bytes_max);
  if (!history_is_merged() && rows_due_) {
    if (auto done = write_chunk(); !done.has_value()) return fail(done.error());
  } else if (history_is_merged()) {
    if (auto done = write_history(); !done.has_value()) return fail(done.error());
  }
  if (history_is_merged() || (rows_due_ && !rows_.empty())) return true;
  if (auto done = table_.end_rows(); !done.has_value()) return fail(done.error());
  return false;
}

Result<void> StateWriter::write_history_early(std::size_t bytes_max) {
  return history_bytes_ > bytes_max / 4 ? write_history() : Result<void>();
}

void StateWriter::switch_to(StateTable table, const mvcc::MetaRow& on_disk) {
  table_ = std::move(table);
  on_disk_ = merged_ = handed_ = on_disk;
  durable_ = std::max(durable_, on_disk.applied);
  waiting_.clear();
  waiting_bytes_ = owed_history_ = 0;
  lacks_room_ = false;
  rows_.clear();
  rows_due_ = false;
  erase_below_.clear();
  recent_.clear();
  recent_batches_ = {};
  recent_sizes_.clear();
  merged_history_ = 0;
  history_bytes_ = 0;
  *backlog_bytes_ = 0;
}

}  // namespace conclave::storage
