#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>

#include "conclave/mvcc/batch_queue.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "pending_rows.hpp"
#include "state_table.hpp"

namespace conclave::storage {

/// What the state machine handed over on its way into a state table. Deltas wait until their index is durable in the log, are then
/// merged into the last value of each row, and are written in chunks: history first, which only grows, then the rows. The meta row
/// goes into the transaction that writes the last of the merged rows, so the table is at meta() or, between chunks, at nothing:
/// whoever makes the table durable (a checkpoint) or shows it as a whole (a snapshot image) must see clean() first. Only the state
/// thread uses it.
class StateWriter {
 public:
  /// `on_disk` is the table's meta row (all zero for an empty table).
  StateWriter(StateTable table, const mvcc::MetaRow& on_disk, std::size_t chunk_bytes);

  void hand_over(mvcc::StateDelta delta);
  /// Writes all keys anew, in the place of runs that are damaged. They are those of handed().
  void replace_keys(std::vector<mvcc::KeyValuePtr> keys);
  [[nodiscard]] bool is_replacing_keys() const { return std::ranges::any_of(waiting_, &Waiting::has_all_keys); }
  void set_durable(Index durable);
  /// Takes in the deltas that are allowed, as far as there is room to write them. The others are safe in the log, and wait in memory
  /// for room, or for a compaction that makes their history needless.
  void merge(const DiskRoom& room = {});
  /// Whether the last merge() left some for want of room, or found none for those before.
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }
  /// The disk space that all deltas so far still need, about.
  [[nodiscard]] std::uint64_t owed_bytes() const { return waiting_bytes_ + merged_bytes(); }
  /// The part of it that must be written before the table is clean().
  [[nodiscard]] std::uint64_t merged_bytes() const { return owed_history_ + rows_.disk_bytes(); }
  /// False if the room that merge() counted on has gone. Nothing may be written then.
  [[nodiscard]] bool fits(const DiskRoom& room) const { return merged_bytes() <= room.for_accepted; }
  /// Writes about a chunk of what is merged.
  [[nodiscard]] Result<void> write_chunk();
  /// So much is merged that writing must not wait for a checkpoint: history beyond a quarter of `bytes_max` or rows beyond twice
  /// as much.
  [[nodiscard]] bool is_due(std::size_t bytes_max) const;
  /// The same of the rows alone.
  [[nodiscard]] bool are_rows_due(std::size_t bytes_max) const;
  /// Writes a chunk of what is_due() means; false: nothing is left that should not wait.
  [[nodiscard]] Result<bool> write_early(std::size_t bytes_max);
  /// The same of history alone, which leaves all other rows as they are.
  [[nodiscard]] Result<void> write_history_early(std::size_t bytes_max);
  /// Forgets everything that is not written and goes on with another table; the old one is closed.
  void switch_to(StateTable table, const mvcc::MetaRow& on_disk);

  /// The table holds exactly the state at meta().applied.
  [[nodiscard]] bool clean() const { return rows_.empty() && erase_below_.empty() && !history_is_merged() && on_disk_ == merged_; }
  [[nodiscard]] const mvcc::MetaRow& meta() const { return on_disk_; }
  /// The newest that was handed over.
  [[nodiscard]] const mvcc::MetaRow& handed() const { return handed_; }
  /// History that was handed over and may not be in the table yet, ascending.
  [[nodiscard]] const std::deque<mvcc::HistoryRow>& recent_history() const { return recent_; }
  /// The batches of recent_history().
  [[nodiscard]] const mvcc::BatchQueue& recent_batches() const { return recent_batches_; }
  /// What recent_history() takes, with a large revision counted in part: slowing down would not make that one smaller. Any thread.
  [[nodiscard]] std::size_t backlog_bytes() const { return backlog_bytes_->load(std::memory_order_relaxed); }
  [[nodiscard]] StateTable& table() { return table_; }

 private:
  /// With the bytes that it will take on the disk.
  struct Waiting {
    mvcc::StateDelta delta;
    std::uint64_t rows = 0;
    std::uint64_t values = 0;
    std::uint64_t history = 0;
    bool has_all_keys = false;
    std::vector<mvcc::KeyValuePtr> all_keys{};
    std::uint64_t superseded = 0;  // of the `rows` of earlier deltas that were in no checkpoint when it came

    [[nodiscard]] std::uint64_t bytes(Revision compacted = {}) const { return rows + values + (delta.meta.revision < compacted ? 0 : history); }
  };
  void add_cost(const mvcc::Event& event, Waiting& waiting);
  [[nodiscard]] std::size_t count_mergeable(const DiskRoom& room) const;
  void keep_history(mvcc::HistoryRow row);
  void keep_parts(const mvcc::EventBatch& batch);
  void merge_history();
  void drop_oldest_history();
  [[nodiscard]] bool history_is_merged() const { return merged_history_ != 0; }
  [[nodiscard]] mvcc::HistoryRow next_row_of_history(std::size_t& next) const;
  [[nodiscard]] Result<void> write_history();
  [[nodiscard]] Result<void> encode_large(PendingRows::Row& row);

  StateTable table_;
  std::size_t chunk_bytes_;
  mvcc::MetaRow on_disk_;  // what the table's meta row says
  mvcc::MetaRow merged_;   // what it must say when everything merged is written
  mvcc::MetaRow handed_;
  Index durable_;
  std::deque<Waiting> waiting_;           // handed over, not merged
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t owed_history_ = 0;        // to what is merged, with its values
  bool lacks_room_ = false;
  PendingRows rows_;                      // merged, not written
  bool rows_due_ = false;                 // too many of them waited, and not half of those are written yet
  std::string erase_below_;               // history below this key goes once all that is merged is written; empty: none
  std::deque<mvcc::HistoryRow> recent_;   // those of an entry in pieces, where one would be too much
  std::deque<std::size_t> recent_sizes_;
  mvcc::BatchQueue recent_batches_;
  std::size_t merged_history_ = 0;  // so many of recent_, from the front, are merged and may be written
  std::size_t history_bytes_ = 0;   // and take so much
  std::unique_ptr<std::atomic<std::size_t>> backlog_bytes_ = std::make_unique<std::atomic<std::size_t>>(0);
};

}  // namespace conclave::storage
