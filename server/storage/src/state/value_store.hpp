#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "conclave/codec/row_codec.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "disk_room.hpp"
#include "history_files.hpp"
#include "wt_handle.hpp"

namespace conclave::storage {

/// Values from this size on are stored once and referred to.
inline constexpr std::size_t large_value_bytes = 1024;

/// Whether the version stands for one whose value is in a ValueStore. Such a reference never leaves the storage.
[[nodiscard]] bool is_reference(const mvcc::KeyValue& kv);
/// KeyValue::size() of the version itself, or of the one that it stands for.
[[nodiscard]] std::size_t resolved_size(const mvcc::KeyValuePtr& kv);
/// For readers that have no use for the value: replaces a reference by its version with an empty value.
void drop_reference(mvcc::KeyValuePtr& kv);
/// Adds the places in `row` that hold references. Without `of_puts`, a row of history gives only its previous versions.
void find_references(mvcc::Row& row, std::vector<mvcc::KeyValuePtr*>& references, bool of_puts = true);

/// The large values of one generation, in files that are only appended to (docs/decisions/0151). Rows of keys and of history refer
/// to them by key and mod revision, and the state table says where they lie. A value is released when the history row that replaced
/// it is compacted. State thread only.
class ValueStore {
 public:
  /// Files that the table does not name are among the next take_erased().
  [[nodiscard]] static Result<ValueStore> open(WtSession& session, const std::string& uri, const std::filesystem::path& directory,
                                               std::uint64_t generation);

  /// Stores the row's new large values, and replaces them and stored previous ones by references. False: it has none.
  [[nodiscard]] Result<bool> store(mvcc::HistoryRow& row);
  /// The same for the history of a snapshot, in which a value may come several times, or after a reference to it.
  [[nodiscard]] Result<bool> import(mvcc::Row& row);
  /// The same for a row of the keys with a large value. Returns the reference.
  [[nodiscard]] mvcc::KeyValuePtr import_key(ByteView key, const codec::KeyRowView& row);
  /// Whether import() has seen a reference to a value that has not come.
  [[nodiscard]] bool lacks_imported_values() const { return !awaited_.empty(); }
  [[nodiscard]] bool empty() const { return usage_.empty(); }
  /// Writes what store() and import() were given.
  [[nodiscard]] Result<void> write(WtSession& session, HistoryFiles::Writing writing = HistoryFiles::Writing::now);
  /// A reference if the value is stored, else the version itself.
  [[nodiscard]] Result<mvcc::KeyValuePtr> refer_to(const mvcc::KeyValuePtr& kv);
  [[nodiscard]] Result<bool> has(const mvcc::KeyValue& kv);
  /// Empty: it is not stored.
  [[nodiscard]] Result<std::string> read(Revision mod_revision, ByteView key);
  /// The last revision whose history needs one of these values, given by mod revision and key; `newest` if that is not written yet.
  [[nodiscard]] Result<Revision> last_use_of(const std::set<std::pair<Revision, std::string>>& values, Revision newest);
  [[nodiscard]] HistoryFiles& files() { return files_; }
  /// Gives `take` the row of each reference, in any order.
  using TakeRow = std::function<void(std::size_t index, const codec::KeyRowView& row)>;
  [[nodiscard]] Result<void> read_rows(std::span<mvcc::KeyValuePtr* const> references, HistoryFiles::Reading reading,
                                       const TakeRow& take);
  /// Replaces the references by their versions.
  [[nodiscard]] Result<void> resolve(std::vector<mvcc::KeyValuePtr*> references, HistoryFiles::Reading reading);

  /// One step of about `bytes`: releases the values that history below `compacted` replaced, and moves the others out of files that
  /// are mostly dead. The table must hold no history below `compacted`, and all keys up to it. False: there is nothing to do.
  [[nodiscard]] Result<bool> collect(WtSession& session, Revision compacted, std::size_t bytes, const DiskRoom& room);
  /// Lets collect() empty every file that has a dead value after the next releases, as far as there is room.
  void begin_purge() { purge_begins_ = true; }
  /// For a batch that is dropped from the stored row that ends with `row_last`: the values that it replaced need not wait for that
  /// row.
  [[nodiscard]] Result<void> release_early(WtSession& session, const mvcc::EventBatch& batch, Revision row_last);
  /// Before a checkpoint.
  [[nodiscard]] Result<void> flush(WtSession& session);
  /// After one: the files that may go.
  [[nodiscard]] std::vector<std::filesystem::path> take_erased() { return files_.take_erased(); }

 private:
  struct Usage {
    std::uint64_t live = 0;
    std::uint64_t total = 0;
  };
  /// One pass over all places, which moves the values in some files.
  struct Evacuation {
    std::set<std::uint64_t> files;
    std::string next{};
  };

  void append(std::string place_key, ByteView value);
  [[nodiscard]] Result<bool> import_version(mvcc::KeyValuePtr& kv);
  void forget(const HistoryPlace& place);
  [[nodiscard]] Result<std::optional<HistoryPlace>> find(const std::string& place_key);
  [[nodiscard]] Result<bool> release_some(WtSession& session, Revision compacted);
  [[nodiscard]] std::set<std::uint64_t> files_to_evacuate(const DiskRoom& room) const;
  [[nodiscard]] Result<void> note_files_to_purge();
  [[nodiscard]] std::set<std::uint64_t> files_to_purge(const DiskRoom& room) const;
  [[nodiscard]] Result<void> evacuate_some(WtSession& session, std::size_t bytes);
  [[nodiscard]] Result<bool> erase_empty_files(WtSession& session);

  std::filesystem::path directory_;
  WtCursor cursor_;
  HistoryFiles files_;
  std::uint64_t next_file_ = 1;
  std::map<std::uint64_t, Usage> usage_;          // by file
  std::set<std::uint64_t> usage_changed_;         // since the last flush
  std::map<std::string, std::string> unwritten_;  // rows of the table
  std::set<std::string> awaited_;                 // keys of places
  std::optional<Evacuation> evacuation_;
  bool purge_begins_ = false;
  std::set<std::uint64_t> to_purge_;  // files
};

}  // namespace conclave::storage
