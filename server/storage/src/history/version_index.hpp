#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "conclave/mvcc/overlay.hpp"
#include "conclave/mvcc/watch_index.hpp"
#include "history_files.hpp"
#include "wt_handle.hpp"

namespace conclave::storage {

/// Finds the changes of keys in the history of one generation (docs/decisions/0150). Its rows are in the state table, so they are
/// as durable as the history that they index. State thread only.
///
/// The index is cut into segments of consecutive history rows. The newest is in memory; each older one was written once, in the
/// order of its keys, and is removed whole.
class VersionIndex {
 public:
  struct Change {
    Revision revision;
    int growth = 0;                        ///< 1: it created the key; -1: it deleted the key
    std::optional<HistoryPlace> previous;  ///< as codec::decode_previous() takes it; nothing: the key did not exist
  };
  /// Some changes of one key, the oldest first.
  class Changes {
   public:
    explicit Changes(ByteView bytes) : bytes_(bytes) {}
    [[nodiscard]] std::size_t size() const;
    [[nodiscard]] Change operator[](std::size_t index) const;
    /// The index of the first one after `at`.
    [[nodiscard]] std::size_t first_after(Revision at) const;

   private:
    ByteView bytes_;
  };
  using Visit = std::function<void(ByteView key, const Changes& changes)>;
  enum class Keys : std::uint8_t { all, created_or_deleted };
  struct Search {
    Revision from;
    Revision to;
    std::size_t entries_max = 0;  ///< of the watch's keys and their changes
  };
  struct Found {
    Revision until;                                  ///< the last revision that the search is about
    std::optional<std::vector<Revision>> revisions;  ///< ascending; nothing: the search gave up at `entries_max`
    std::size_t entries = 0;                         ///< that it looked at
  };

  [[nodiscard]] static Result<VersionIndex> open(WtSession& session, const std::string& uri);

  /// The key of the newest history row that was added; empty if none was.
  [[nodiscard]] const std::string& last_row() const { return open_.last_row; }
  /// The revision of the newest change; zero if there is none.
  [[nodiscard]] Revision newest() const;
  /// Indexes the next history row, which lies at `place`.
  [[nodiscard]] Result<void> add(WtSession& session, ByteView row_key, ByteView row, const HistoryPlace& place);
  /// Writes the segment in memory to the table, if it covers at least so many bytes of history. What is not written is indexed
  /// again after the next start.
  [[nodiscard]] Result<void> seal(WtSession& session, std::uint64_t history_bytes_min = 0);
  /// A row that was added lies at `place` now, and may have lost its oldest revisions. It must have only whole revisions.
  [[nodiscard]] Result<void> move_row(WtSession& session, ByteView row, const HistoryPlace& place);
  /// Forgets all rows.
  [[nodiscard]] Result<void> clear(WtSession& session);
  /// Removes the segments that have only revisions below this.
  [[nodiscard]] Result<void> erase_below(WtSession& session, Revision revision);

  /// Visits all changes in (at, until] of the keys, and perhaps others of them. A key may be visited several times, older changes
  /// first. `visit` may lower the end of `keys`, and `until`.
  [[nodiscard]] Result<void> scan(WtSession& session, const mvcc::KeyRange& keys, Revision at, const Revision& until, Keys which,
                                  const Visit& visit);
  /// The revisions in [from, to] that have an event for the watch, up to the end of the segment in which `from` lies.
  [[nodiscard]] Result<Found> find(WtSession& session, const mvcc::WatchSpec& wanted, const Search& search);

 private:
  struct Segment {
    std::uint64_t number = 1;
    Revision first;
    Revision last;
    std::string last_row;
  };

  [[nodiscard]] ByteView key_at(std::uint32_t offset) const;
  [[nodiscard]] ByteView change_at(std::uint32_t offset) const;
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> blocks_of_open();
  [[nodiscard]] Result<void> scan_blocks(const std::string& prefix, const mvcc::KeyRange& keys, const Visit& visit);
  [[nodiscard]] bool is_in_gap(const std::string& prefix, const mvcc::KeyRange& keys) const;
  /// The blocks have no key in `gap`. It is widened back to the key before it, unless it `follows_key` already.
  [[nodiscard]] Result<void> remember_gap(const std::string& prefix, mvcc::KeyRange gap, bool follows_key);
  void make_room_to_remember(std::size_t bytes);

  WtCursor cursor_;
  WtCursor range_end_;
  std::deque<Segment> sealed_;
  Segment open_;
  std::string open_bytes_;  // for each change: u32 bytes of the key, the key, the change
  std::vector<std::uint32_t> open_offsets_;
  std::uint64_t open_history_bytes_ = 0;

  // The block of a key that changes all the time takes megabytes, which the database may load again for each search that lands on
  // or beside it. So searches without a result are remembered. A sealed segment never changes, and its number is not used again.
  std::map<std::string, std::optional<std::string>> gaps_;  // the end of each, by the prefix of its blocks and its beginning
  std::map<std::string, std::size_t> given_up_;             // the first `entries_max` that was too low, by segment and keys
  std::size_t remembered_bytes_ = 0;
};

}  // namespace conclave::storage
