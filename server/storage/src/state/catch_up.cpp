#include "catch_up.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "async_work.hpp"
#include "conclave/base/arena.hpp"
#include "conclave/engine/entry_batch.hpp"
#include "log_reader.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t read_together_bytes = std::size_t{1} << 20;  // of entries that are read together
/// The newest history is written while the member already serves, up to so many times the bound of a running writer. From eight
/// times on, the engine would slow down its writers.
constexpr std::size_t unwritten_factor = 6;

}  // namespace

Result<void> replay(const LogIndex& log, Index settled, const engine::BatchCodec& batches, mvcc::Machine& machine,
                    const std::function<Result<void>(std::vector<mvcc::StateDelta>)>& changed) {
  std::optional<AsyncWork<Result<std::vector<codec::DecodedLogRow>>>> reading;
  const auto read_after = [&](Index index) {
    if (index < settled) reading.emplace([&log, index] { return read_entries(log, index.next(), read_together_bytes); });
  };
  read_after(machine.applied());
  Arena arena;
  while (machine.applied() < settled) {
    const auto rows = reading.value().get();
    if (!rows.has_value()) return fail(rows.error());
    if (rows->empty()) {
      return fail(Errc::corruption, "committed log entry " + to_string(machine.applied().next()) + " is missing");
    }
    read_after(rows->back().entry->id.index);
    std::vector<mvcc::StateDelta> deltas;
    for (const auto& row : *rows) {
      if (machine.applied() == settled) break;
      arena.clear();
      const auto batch = engine::batch_of(*row.entry, machine, batches, arena);
      if (!batch.has_value()) return fail(batch.error());
      deltas.push_back(machine.apply(row.entry->id.index, row.entry->id.term, *batch).delta);
    }
    if (auto done = changed(std::move(deltas)); !done.has_value()) return done;
  }
  return {};
}

Result<void> catch_up(const LogIndex& log, Index settled, const engine::BatchCodec& batches, mvcc::Machine& machine,
                      StateWriter& writer, DiskWatch& disk, std::size_t dirty_bytes_max) {
  writer.set_durable(settled);
  const auto write_early = [&](std::vector<mvcc::StateDelta> deltas) -> Result<void> {
    for (mvcc::StateDelta& delta : deltas) writer.hand_over(std::move(delta));
    if (auto looked = disk.look(writer.owed_bytes()); !looked.has_value()) return looked;
    writer.merge(disk.room());
    if (!writer.fits(disk.room())) return {};
    const bool writes_all = writer.are_rows_due(dirty_bytes_max);
    for (Result<bool> more = true; *more && (writes_all || writer.backlog_bytes() > unwritten_factor * dirty_bytes_max);) {
      more = writer.write_early(dirty_bytes_max);
      if (!more.has_value()) return fail(more.error());
    }
    return {};
  };
  // As in a running member, the state is written beside the machine. Only one thread at a time uses the writer.
  std::optional<AsyncWork<Result<void>>> writing;
  const auto await_writing = [&] { return writing ? writing->get() : Result<void>(); };
  std::vector<mvcc::StateDelta> waiting;
  std::size_t waiting_bytes = 0;
  const auto replayed = replay(log, settled, batches, machine, [&](std::vector<mvcc::StateDelta> deltas) -> Result<void> {
    std::ranges::move(deltas, std::back_inserter(waiting));
    // The writer works in bursts of a quarter of the bound. With smaller steps, the two threads would take turns.
    waiting_bytes += read_together_bytes;
    if (waiting_bytes <= dirty_bytes_max / 4) return {};
    if (auto done = await_writing(); !done.has_value()) return done;
    waiting_bytes = 0;
    writing.emplace([&write_early, some = std::exchange(waiting, {})]() mutable { return write_early(std::move(some)); });
    return {};
  });
  return replayed.and_then(await_writing).and_then([&] {
    return waiting.empty() ? Result<void>() : write_early(std::move(waiting));
  });
}

}  // namespace conclave::storage
