#include "snapshot_receipt.hpp"

#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"

namespace conclave::storage {
namespace {

constexpr std::uint64_t row_bytes_max = 64 << 20;  // of key and value; a history row holds what one log entry changed

}  // namespace

SnapshotReceipt::SnapshotReceipt(raft::SnapshotMeta meta, StateTable table, const mvcc::MachineConfig& config, engine::LoadKeys keys)
    : meta_(std::move(meta)), table_(std::move(table)), reader_(row_bytes_max), loader_(config), keys_(keys) {
  reader_.accept_references();
}

void SnapshotReceipt::append(ByteView bytes) {
  CONCLAVE_ASSERT(!bad_ && bytes.size() <= meta_.total_bytes - size_);
  size_ += bytes.size();
  const auto fed = reader_.feed(bytes, [&](codec::Table kind, ByteView key, ByteView value) -> Result<void> {
    rows_.emplace_back(state_key(kind, key), value);
    if (rows_.back().first <= last_key_) return fail(Errc::corruption, "the snapshot's rows are out of order");
    last_key_ = rows_.back().first;
    if (kind == codec::Table::keys && !has_keys()) return codec::view_key_row(value).transform([](const codec::KeyRowView&) {});
    if (kind != codec::Table::history) return loader_.add(kind, key, value);
    const auto row = reader_.has_references() ? codec::decode_stored_row(kind, key, value) : codec::decode_row(kind, key, value);
    return row.has_value() ? Result<void>() : fail(row.error());
  });
  if (!fed.has_value()) bad_ = fed.error();
}

Result<void> SnapshotReceipt::write(std::size_t piece_bytes) {
  for (auto next = rows_.begin(); next != rows_.end();) {
    Rows piece;
    for (std::size_t bytes = 0; next != rows_.end() && bytes < piece_bytes; piece.push_back(std::move(*next++)))
      bytes += next->first.size() + next->second.size();
    if (auto done = table_.import(std::move(piece)); !done.has_value()) return done;
  }
  rows_.clear();
  if (!has_all()) return {};
  // Else finish() could blame the sender for a failed write.
  if (auto done = table_.values().files().flush(); !done.has_value()) return done;
  if (auto finished = finish(); !finished.has_value()) bad_ = finished.error();
  return {};
}

Result<void> SnapshotReceipt::finish() {
  if (!reader_.complete()) return fail(Errc::corruption, "the snapshot is truncated");
  if (table_.values().lacks_imported_values()) return fail(Errc::corruption, "the snapshot refers to a value that it does not contain");
  auto machine = loader_.finish(table_);
  if (!machine.has_value()) return fail(machine.error());
  const auto& meta = (*machine)->meta();
  if (meta.applied != meta_.last.index || meta.applied_term != meta_.last.term) {
    return fail(Errc::corruption, "the snapshot holds the state at index " + to_string(meta.applied) + ", but the sender announced index " +
                                      to_string(meta_.last.index));
  }
  machine_ = std::move(*machine);
  return {};
}

}  // namespace conclave::storage
