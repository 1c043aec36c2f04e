#include "snapshot_image.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::storage {

SnapshotImage::SnapshotImage(StateTable& table, std::shared_ptr<const PinnedState> state, raft::SnapshotMeta meta,
                             engine::SnapshotContent content, std::size_t piece_bytes)
    : table_(table), state_(std::move(state)), meta_(std::move(meta)), content_(content), piece_bytes_(piece_bytes) {
  meta_.total_bytes = codec::SnapshotWriter::frame_bytes;
  if (content == engine::SnapshotContent::without_keys) measured_.key.reset();
  starts_[0] = measured_;
}

Result<void> SnapshotImage::add_row(Piece& piece, codec::RowBytes stored) const {
  piece.bytes += codec::SnapshotWriter::row_overhead_bytes + stored.key.size() + stored.value.size();
  Piece::Row& row = piece.rows.emplace_back(Piece::Row{std::move(stored)});
  if (!codec::has_references(row.stored.value)) return {};
  auto decoded = codec::decode_stored_row(row.stored.table, row.stored.key, row.stored.value);
  if (!decoded) return fail(decoded.error());
  // The value of a put comes again: as the previous version of the next change, or as the current one.
  row.keeps_references = content_ == engine::SnapshotContent::history && row.stored.table == codec::Table::history;
  const std::size_t known = piece.references.size();
  find_references(row.decoded.emplace(std::move(*decoded)), piece.references, !row.keeps_references);
  for (const mvcc::KeyValuePtr* const kv : std::span(piece.references).subspan(known)) piece.bytes += resolved_size(*kv) - (*kv)->size();
  return {};
}

Result<void> SnapshotImage::read_piece(Position& at, std::size_t bytes, Piece& piece) const {
  if (at.key) {
    MergeCursor keys(state_->runs);
    auto there = keys.seek(*at.key);
    for (; there && *there && piece.bytes < bytes && keys.passed() < piece_bytes_; there = keys.next()) {
      if (!keys.value()) continue;
      if (auto added = add_row(piece, {codec::Table::keys, std::string(keys.key()), std::string(*keys.value())}); !added) return added;
    }
    if (!there) return fail(there.error());
    at.key = *there ? std::optional(std::string(keys.key())) : std::nullopt;
    return {};
  }
  for (std::size_t stored_bytes = 0; !is_end(at) && piece.bytes < bytes && stored_bytes < piece_bytes_; ++at.row) {
    codec::RowBytes row = state_->rows[at.row];
    if (row.table == codec::Table::history) {
      const HistoryPlace place = *place_in(row.value);
      if (auto read = table_.read_history_bytes({&place, 1}, [&](std::size_t, ByteView value) { row.value = value; }); !read) return read;
    }
    stored_bytes += row.value.size();
    if (auto added = add_row(piece, std::move(row)); !added) return added;
  }
  return {};
}

Result<bool> SnapshotImage::measure_some() {
  Piece piece;
  if (auto read = read_piece(measured_, SIZE_MAX, piece); !read) return fail(read.error());
  meta_.total_bytes += piece.bytes;
  return !is_end(measured_);
}

/// A piece has either only keys or none.
Result<void> SnapshotImage::resolve(Piece& piece) const {
  constexpr auto cached = HistoryFiles::Reading::cached;
  std::vector<Piece::Row*> rows;
  for (Piece::Row& row : piece.rows)
    if (row.decoded) rows.push_back(&row);
  if (!rows.empty() && rows.front()->stored.table == codec::Table::keys) {
    CONCLAVE_ASSERT(rows.size() == piece.references.size());
    return table_.values().read_rows(piece.references, cached, [&](std::size_t index, const codec::KeyRowView& row) {
      rows[index]->stored.value = codec::encode_key_value(row);
    });
  }
  if (auto resolved = table_.values().resolve(std::move(piece.references), cached); !resolved) return resolved;
  for (Piece::Row* const row : rows) {
    row->stored = codec::encode_row(*row->decoded);
    if (row->keeps_references) codec::mark_references(row->stored.value);
  }
  return {};
}

Result<void> SnapshotImage::encode_piece(std::uint64_t offset, Position at) {
  Piece piece;
  while (piece.rows.empty() && !is_end(at)) {  // a stretch of deleted keys gives none
    if (auto read = read_piece(at, piece_bytes_, piece); !read) return read;
  }
  if (auto resolved = resolve(piece); !resolved) return resolved;
  encoded_.clear();
  encoded_offset_ = offset;
  if (offset == 0) at.writer.start(encoded_, content_ == engine::SnapshotContent::history);
  for (const Piece::Row& row : piece.rows) at.writer.add(row.stored.table, row.stored.key, row.stored.value, encoded_);
  if (is_end(at)) at.writer.finish(encoded_);
  const std::uint64_t end = offset + encoded_.size();
  CONCLAVE_ASSERT(is_end(at) ? end == meta_.total_bytes : end < meta_.total_bytes);
  starts_.emplace(end, std::move(at));
  return {};
}

Result<raft::SnapshotChunk> SnapshotImage::chunk(std::uint64_t offset, std::size_t bytes_max) {
  CONCLAVE_ASSERT(is_end(measured_));
  if (auto ahead = std::exchange(ahead_, std::nullopt); ahead && ahead->offset == offset && ahead_bytes_max_ == bytes_max)
    return std::move(*ahead);
  std::string bytes;
  bytes.reserve(std::min<std::uint64_t>(bytes_max, meta_.total_bytes));
  for (std::uint64_t next = offset; next < meta_.total_bytes && bytes.size() < bytes_max; next = offset + bytes.size()) {
    if (next >= encoded_offset_ && next - encoded_offset_ < encoded_.size()) {
      bytes.append(encoded_, next - encoded_offset_, bytes_max - bytes.size());
      continue;
    }
    const auto start = std::prev(starts_.upper_bound(next));
    if (auto encoded = encode_piece(start->first, start->second); !encoded) return fail(encoded.error());
  }
  raft::SnapshotChunk chunk;
  chunk.meta = meta_;
  chunk.offset = offset;
  chunk.done = offset + bytes.size() == meta_.total_bytes;
  chunk.bytes = Bytes(std::move(bytes));
  return chunk;
}

void SnapshotImage::read_ahead(std::uint64_t offset, std::size_t bytes_max) {
  if (auto next = chunk(offset, bytes_max)) ahead_ = std::move(*next);
  ahead_bytes_max_ = bytes_max;
}

}  // namespace conclave::storage
