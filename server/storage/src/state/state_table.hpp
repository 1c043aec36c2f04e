#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/codec/row_codec.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "history_files.hpp"
#include "pinned_state.hpp"
#include "removal.hpp"
#include "runs.hpp"
#include "value_store.hpp"
#include "version_index.hpp"
#include "wt_handle.hpp"

namespace conclave::storage {

/// A row's key in a state table: the number of its codec::Table, then the key within that.
[[nodiscard]] std::string state_key(codec::Table table, ByteView key);

/// One set of state rows: a table that is durable as of the last checkpoint, and beside it the sorted runs with the rows of keys,
/// of which the table holds the list, and the files with the rows of history, of which it holds the places. Only the state thread
/// uses it. `generation` tells the sets apart: a received snapshot is written into a new one.
class StateTable {
 public:
  /// Opens the table, which is created if it is missing.
  [[nodiscard]] static Result<StateTable> open(WtConnection& connection, std::uint64_t generation);

  /// Changes: a row without a value is removed. Rows of history come in the order of their keys; those of keys should, too. Rows of
  /// keys may not be seen before end_rows(), or the meta row, with which all that was written is one state.
  struct Put {
    std::string_view key;  ///< as state_key() makes it
    const std::string* value = nullptr;
  };
  [[nodiscard]] Result<void> write(std::vector<Put> puts);
  [[nodiscard]] Result<void> end_rows();
  /// Writes the next rows of a snapshot, with keys as state_key() makes them.
  [[nodiscard]] Result<void> import(std::vector<std::pair<std::string, std::string>> rows);
  /// The table must hold exactly one state, which is compacted up to `compacted`.
  [[nodiscard]] Result<std::shared_ptr<const PinnedState>> pin(Revision compacted, bool with_history);
  /// False while a snapshot may read compacted history, or while the index of versions is incomplete.
  [[nodiscard]] bool can_purge() const;
  /// Lets reclaim() remove the values that were replaced before `compacted` from the files of history and of values. The table must
  /// hold exactly one state, and a checkpoint must follow at once, also after an error.
  [[nodiscard]] Result<void> begin_purge(Revision compacted);
  /// The same for the runs.
  void begin_purge_of_keys() { runs_.begin_purge(); }
  /// One step of HistoryFiles::zero_some(), of Runs::merge(), or else of ValueStore::collect(). False: there is nothing to do.
  [[nodiscard]] Result<bool> reclaim(std::size_t bytes, std::uint64_t data_bytes, Revision compacted, const DiskRoom& room);
  /// Removes all rows of history whose key is smaller than `below`.
  [[nodiscard]] Result<void> erase_history(ByteView below);
  /// Indexes about `bytes` of the history that the index of versions lacked at the start. False: it lacks none.
  [[nodiscard]] Result<bool> index_some(std::size_t bytes);
  /// Before an orderly end, so that the next start indexes nothing again.
  [[nodiscard]] Result<void> seal_index() { return index_.seal(session_); }
  /// To be called before a checkpoint: what lies beside the table is to be as durable.
  [[nodiscard]] Result<void> flush();
  /// To be called after one: files may go that no checkpoint refers to any more.
  void checkpointed();
  /// Removes a piece of them. False: nothing is left of them.
  [[nodiscard]] Result<bool> remove_some() { return removal_.step(); }

  /// Visits rows from `from` on in the order of their keys, until `visit` says false. The views live for the call.
  using Visit = std::function<Result<bool>(codec::Table table, ByteView key, ByteView value)>;
  [[nodiscard]] Result<void> scan(ByteView from, const Visit& visit);
  /// The same with references to large values left as they are; codec::decode_stored_row() reads such rows.
  [[nodiscard]] Result<void> scan_stored(ByteView from, const Visit& visit);
  /// The rows of one table other than those of keys and history.
  [[nodiscard]] Result<void> scan_small(codec::Table table, const Visit& visit);
  /// Stored rows backwards, from the last row before `before` on, and without the rows of keys.
  [[nodiscard]] Result<void> scan_back(ByteView before, const Visit& visit);
  /// Visits the size of each row of history, and then of each large value, from revision `from` on.
  [[nodiscard]] Result<void> scan_sizes(Revision from, const std::function<void(Revision, std::uint64_t bytes)>& visit);
  /// Visits the places of history or of values, by the prefix of their keys, until `visit` says false. It gets a key without that.
  using VisitPlace = std::function<bool(ByteView key, Revision revision, const HistoryPlace& place)>;
  [[nodiscard]] Result<void> scan_places(const std::string& prefix, ByteView from, const VisitPlace& visit);
  /// Writes a shorter row of history over a damaged one. The index of versions is then built again.
  [[nodiscard]] Result<void> shorten_history_row(ByteView key, HistoryPlace place, ByteView row);
  /// Removes all rows of keys without reading them.
  void clear_keys() { runs_.clear(); }
  /// The meta row; nothing if there is none.
  [[nodiscard]] Result<std::optional<mvcc::MetaRow>> meta();

  /// VersionIndex::scan() over all history in the table.
  [[nodiscard]] Result<void> scan_changes(const mvcc::KeyRange& keys, Revision at, const Revision& until, VersionIndex::Keys which,
                                          const VersionIndex::Visit& visit);
  /// The index of versions has all changes in the table up to this revision.
  [[nodiscard]] Revision indexed() const;
  /// VersionIndex::find(), with `to` at most indexed().
  [[nodiscard]] Result<VersionIndex::Found> find_revisions(const mvcc::WatchSpec& wanted, const VersionIndex::Search& search) {
    return index_.find(session_, wanted, search);
  }
  [[nodiscard]] Result<void> read_history_bytes(std::span<const HistoryPlace> places, const HistoryFiles::Take& take) {
    return history_.read_all(places, HistoryFiles::Reading::cached, take);
  }

  [[nodiscard]] const Runs& runs() const { return runs_; }
  [[nodiscard]] HistoryFiles& history_files() { return history_; }
  [[nodiscard]] ValueStore& values() { return values_; }
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  [[nodiscard]] WtSession& session() { return session_; }

 private:
  [[nodiscard]] Result<std::optional<std::uint64_t>> newest_history();
  [[nodiscard]] Result<Runs> open_runs(const std::filesystem::path& directory);
  [[nodiscard]] Result<void> trim_oldest_row(ByteView key, Revision compacted, std::span<HistoryPlace> places);
  [[nodiscard]] Result<bool> show(const Visit& visit);
  [[nodiscard]] Result<void> scan_table(ByteView from, const Visit& visit);
  [[nodiscard]] Result<void> put_history(std::vector<Put>& puts, std::deque<std::string>& places);
  [[nodiscard]] Result<void> put_keys(std::vector<Put>& puts, std::optional<std::string>& list);

  std::uint64_t generation_ = 0;
  WtSession session_;
  WtCursor cursor_;
  WtCursor range_end_;
  HistoryFiles history_;
  VersionIndex index_;
  bool index_is_behind_ = false;
  ValueStore values_;
  Runs runs_;
  Removal removal_;
  std::vector<std::weak_ptr<const PinnedState>> pins_;
};

/// Removes the table of a generation, which is closed, and its files.
[[nodiscard]] Result<void> drop_state_table(WtConnection& connection, WtSession& session, std::uint64_t generation);
/// Does nothing if the table exists.
[[nodiscard]] Result<void> create_state_table(WtSession& session, std::uint64_t generation);
/// Removes the files beside the tables of all generations but this one.
[[nodiscard]] Result<void> keep_state_files(WtConnection& connection, std::uint64_t generation);
/// The generations there are.
[[nodiscard]] Result<std::vector<std::uint64_t>> state_generations(WtSession& session);

}  // namespace conclave::storage
