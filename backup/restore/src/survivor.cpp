#include "conclave/restore/survivor.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "conclave/base/arena.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/engine/entry_batch.hpp"
#include "conclave/member_link.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/storage/storage.hpp"

namespace conclave::restore {
namespace {

/// A restore keeps no history.
Result<void> rows_of(const mvcc::Machine& machine, const codec::SnapshotReader::OnRow& on_row) {
  Result<void> taken;
  for (const mvcc::Table table : mvcc::tables) {
    if (table == mvcc::Table::history) continue;
    machine.for_each_row(table, [&](const mvcc::Row& row) {
      if (!taken) return;
      const auto bytes = codec::encode_row(row);
      taken = on_row(bytes.table, bytes.key, bytes.value);
    });
  }
  return taken;
}

/// The log to its end.
Result<void> apply_rest(mvcc::Machine& machine, const std::vector<raft::EntryPtr>& entries, const codec::BatchCodec& batches) {
  Arena arena;
  for (const raft::EntryPtr& entry : entries) {
    if (entry->id.index <= machine.applied()) continue;
    arena.clear();
    const auto batch = engine::batch_of(*entry, machine, batches, arena);
    if (!batch) return fail(batch.error());
    static_cast<void>(machine.apply(entry->id.index, entry->id.term, *batch));
  }
  return {};
}

}  // namespace

RestoredState state_of_machine(std::unique_ptr<mvcc::Machine> machine, ClusterId cluster) {
  const mvcc::MetaRow meta = machine->meta();
  return {meta, cluster,
          [kept = std::shared_ptr<const mvcc::Machine>(std::move(machine))](const codec::SnapshotReader::OnRow& on_row) {
            return rows_of(*kept, on_row);
          }};
}

Result<Survivor> open_survivor(const std::filesystem::path& directory, LogSink& log) {
  auto found = storage::owner_of(directory);
  if (!found) return fail(found.error());
  if (!*found) return fail(Errc::invalid_argument, directory.string() + " is no data directory");
  const storage::Owner& owner = **found;
  const codec::BatchCodec batches;
  storage::Options options;
  options.directory = directory;
  options.owner = owner;
  options.batches = &batches;
  auto opened = storage::Storage::open(std::move(options), log, [](engine::Event) {});
  if (!opened) return fail(opened.error());
  if (opened->fresh) return fail(Errc::invalid_argument, directory.string() + " is of a member that never held anything");
  auto& recovered = opened->recovered;
  Survivor survivor;
  survivor.name = owner.name;
  survivor.membership = recovered.raft.membership;
  for (const raft::EntryPtr& entry : recovered.raft.entries)
    if (const auto* change = std::get_if<raft::Membership>(&entry->body)) survivor.membership = *change;
  if (auto applied = apply_rest(*recovered.machine, recovered.raft.entries, batches); !applied) return fail(applied.error());
  survivor.last = {recovered.machine->meta().applied_term, recovered.machine->applied()};
  survivor.state = state_of_machine(std::move(recovered.machine), owner.cluster);
  survivor.state.timeline = survivor.membership.timeline.id;
  survivor.state.settings = survivor.membership.settings;
  return survivor;
}

std::vector<Heard> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls, std::chrono::milliseconds timeout) {
  std::vector<Heard> heard;
  for (const raft::Member& member : survivor.membership.members) {
    if (member.name == survivor.name) continue;
    Heard one{member.name, member.client_address, std::ranges::count(survivor.membership.learners, member.id) == 0, false,
              std::nullopt};
    auto link = MemberLink::open(member.client_address, tls);
    if (link) {
      const auto state = link->state(timeout);
      one.answers = state || state.error().code != Errc::not_sent;
      if (state && state->cluster == survivor.state.cluster) one.index = state->index;
      if (state && state->cluster != survivor.state.cluster) one.answers = false;  // another cluster has its address now
    }
    heard.push_back(std::move(one));
  }
  return heard;
}

bool is_majority(const std::vector<Heard>& others) {
  const auto voters = 1 + std::ranges::count(others, true, &Heard::votes);
  const auto there = 1 + std::ranges::count_if(others, [](const Heard& one) { return one.votes && one.answers; });
  return there > voters / 2;
}

}  // namespace conclave::restore
