#include <optional>
#include <variant>

#include "conclave/backup/checksummed.hpp"
#include "conclave/backup/origin.hpp"
#include "conclave/backup/read_file.hpp"
#include "conclave/restore/sources.hpp"
#include "packed_file.hpp"

namespace conclave::restore {
namespace {

Unexpected in_snapshot(const std::filesystem::path& file, const Error& why) {
  if (why.code == Errc::unauthenticated)
    return fail(why.code, file.string() + ": " + why.context + "; if you trust it, use conclave-restore --allow-unencrypted");
  return fail(why.code, why.code == Errc::io_error ? why.context : file.string() + ": " + why.context);
}

/// Returns the trailer's labels.
Result<backup::Labels> read_snapshot(const std::filesystem::path& file, const backup::Key* key, bool allow_unencrypted,
                                     const codec::SnapshotReader::OnRow& on_row) {
  backup::ChecksummedReader checksummed(key, allow_unencrypted);
  codec::SnapshotReader rows;
  const auto on_data = [&](ByteView data) { return rows.feed(data, on_row); };
  if (auto read = backup::read_pieces(file, [&](ByteView piece) { return checksummed.feed(piece, on_data); }); !read)
    return in_snapshot(file, read.error());
  if (auto whole = checksummed.finish(); !whole) return in_snapshot(file, whole.error());
  if (!rows.complete()) return fail(Errc::corruption, file.string() + ": the snapshot data is truncated");
  return *checksummed.end();
}

}  // namespace

Result<RestoredState> state_of_snapshot(const std::filesystem::path& file, const backup::Key* key, bool allow_unencrypted) {
  if (is_packed(file))
    return fail(Errc::invalid_argument, file.string() + " is compressed; unpack it, or restore it with conclave-restore");
  RestoredState state;
  std::optional<mvcc::MetaRow> meta;
  StateTotals totals;
  const auto labels =
      read_snapshot(file, key, allow_unencrypted, [&](codec::Table table, ByteView row_key, ByteView value) -> Result<void> {
        if (auto added = totals.add(table, row_key, value); !added) return added;
        if (table == codec::Table::keys) return codec::view_key_row(value).transform([](const codec::KeyRowView&) {});
        const auto row = codec::decode_row(table, row_key, value);
        if (!row) return fail(row.error());
        if (const auto* found = std::get_if<mvcc::MetaRow>(&*row)) meta = *found;
        return {};
      });
  if (!labels) return fail(labels.error());
  if (!meta) return fail(Errc::corruption, file.string() + ": the snapshot has no metadata row");
  state.meta = *meta;
  state.cluster = ClusterId(backup::number_in(*labels, "cluster"));
  const backup::Origin origin = backup::origin_in(*labels);
  state.timeline = origin.timeline;
  state.settings = origin.settings;
  state.millis = static_cast<std::int64_t>(backup::number_in(*labels, "made"));
  state.totals = totals;
  state.rows = [file, key, allow_unencrypted, checked = *labels](const codec::SnapshotReader::OnRow& on_row) -> Result<void> {
    const auto read = read_snapshot(file, key, allow_unencrypted, on_row);
    if (!read) return fail(read.error());
    if (*read != checked) return fail(Errc::io_error, file.string() + " changed during the restore; restore from a copy of it");
    return {};
  };
  return state;
}

}  // namespace conclave::restore
