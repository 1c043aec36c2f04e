#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/mvcc/state_row.hpp"

/// Rows of the state as bytes: what storage keeps and snapshots carry. Keys sort as bytes the way their ids sort as numbers.
namespace conclave::codec {

using mvcc::Table;
[[nodiscard]] bool is_table(std::uint8_t number);

struct RowBytes {
  Table table = Table::meta;
  std::string key;
  std::string value;
  bool operator==(const RowBytes&) const = default;
};
struct RowErase {
  Table table = Table::keys;
  std::string key;
};
/// All rows of the table whose key is smaller are gone.
struct RowsEraseBelow {
  Table table = Table::history;
  std::string key;
};
using ChangeBytes = std::variant<RowBytes, RowErase, std::vector<RowErase>, RowsEraseBelow>;

[[nodiscard]] RowBytes encode_row(const mvcc::Row& row);
[[nodiscard]] ChangeBytes encode_change(const mvcc::Change& change);
[[nodiscard]] RowBytes encode_meta(const mvcc::MetaRow& meta);
[[nodiscard]] RowBytes encode_history(const mvcc::HistoryRow& row);
/// The value alone of a KeyRow.
[[nodiscard]] std::string encode_key_value(const mvcc::KeyValue& kv);
/// The same in parts. Whoever only passes a value on saves the copy and the hash that a KeyValue costs.
struct KeyRowView {
  mvcc::KeyValue::Versions versions;
  ByteView value;
};
[[nodiscard]] std::string encode_key_value(const KeyRowView& row);
/// Refuses what decode_row() refuses.
[[nodiscard]] Result<KeyRowView> view_key_row(ByteView value);
/// Total: bytes that no encoder made are Errc::corruption, a format byte from the future Errc::version_mismatch.
[[nodiscard]] Result<mvcc::Row> decode_row(Table table, ByteView key, ByteView value);

/// The storage may put references in place of large values. It marks such a row, which decode_row() then refuses.
void mark_references(std::string& value);
[[nodiscard]] bool has_references(ByteView value);
/// decode_row() that also takes marked rows.
[[nodiscard]] Result<mvcc::Row> decode_stored_row(Table table, ByteView key, ByteView value);

/// An event in the value of a history row; the views point into that.
struct EventSpan {
  Revision revision;
  mvcc::EventKind kind = mvcc::EventKind::put;
  ByteView key;
  ByteView previous;  ///< empty: the key did not exist
};
[[nodiscard]] Result<std::vector<EventSpan>> event_spans(ByteView value);
/// Null if `bytes` are no EventSpan::previous.
[[nodiscard]] mvcc::KeyValuePtr decode_previous(ByteView key, ByteView bytes);

/// The key of the first history row that may contain `revision` (rows are keyed by their last revision).
[[nodiscard]] std::string history_key(Revision revision);
/// The key of that part of a revision.
[[nodiscard]] std::string history_key(Revision revision, std::uint32_t part);
/// The last revision of the history row with this key. A further part of a revision has its number behind that, in four bytes.
[[nodiscard]] Result<Revision> last_revision_of(ByteView history_row_key);
/// A number as 8 bytes that sort like it.
[[nodiscard]] std::string sortable(std::uint64_t number);
/// Errc::corruption if it has not 8 bytes.
[[nodiscard]] Result<std::uint64_t> number_of(ByteView sortable_bytes);

}  // namespace conclave::codec
