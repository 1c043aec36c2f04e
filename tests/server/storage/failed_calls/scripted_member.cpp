#include "scripted_member.hpp"

#include <stdexcept>
#include <string>
#include <utility>

namespace conclave::storage::test {
namespace {

void expect(bool holds, const char* otherwise) {
  if (!holds) throw std::runtime_error(otherwise);
}

/// Small and large values replace each other, and the history is compacted now and then, so that every kind of file comes and goes.
mvcc::StateDelta apply_next(mvcc::Machine& machine) {
  const std::uint64_t index = machine.applied().value() + 1;
  const std::string key = "key " + std::to_string(index % 5);
  const std::string value(index % 2 == 0 ? 3000 : 30, static_cast<char>('a' + index % 26));
  mvcc::PutOp put;
  put.key = key;
  put.value = value;
  std::vector<mvcc::Command> commands{{{}, {}, mvcc::Op{put}}};
  if (index == 1) commands.push_back({{}, {}, mvcc::SetMachineVersion{mvcc::machine_version_max}});
  if (index % 16 == 0) commands.push_back({{}, {}, mvcc::Compact{Revision(index - 4)}});
  const mvcc::Batch batch{machine.meta().machine_version, cluster_time_from_millis(static_cast<std::int64_t>(index)), commands};
  return machine.apply(Index(index), Term(1), batch).delta;
}

void check_state(const mvcc::Machine& machine) {
  mvcc::Machine model(mvcc::MachineConfig{});
  while (model.applied() < machine.applied()) apply_next(model);
  expect(model.state_hash() == machine.state_hash(), "the state is wrong");
}

}  // namespace

ScriptedMember::ScriptedMember(const std::filesystem::path& directory, std::uint64_t& acknowledged)
    : options_(small_options(directory)), acknowledged_(acknowledged) {
  options_.log_file_bytes = 64 << 10;
}

void ScriptedMember::write(LogLevel, std::string_view event, std::initializer_list<LogField>) {
  if (event == "damage found") found_damage_ = true;
}

engine::Event ScriptedMember::next_event() {
  auto event = inbox_.take();
  expect(event.has_value(), "the storage neither responds nor fails");
  if (const auto* failed = std::get_if<engine::StorageFailed>(&*event)) throw Stopped{failed->error};
  if (const auto* wanted = std::get_if<engine::CopiesWanted>(&*event)) storage_->scrub().take_copies(wanted->token, std::nullopt);
  if (std::holds_alternative<engine::MemoryWanted>(*event)) {
    engine::StateInMemory state{machine_->applied(), {}, machine_->events_from(machine_->window_start(), SIZE_MAX)};
    machine_->for_each_row(mvcc::Table::keys, [&](const mvcc::Row& row) { state.keys.push_back(std::get<mvcc::KeyRow>(row).kv); });
    storage_->scrub().take_memory(std::move(state));
  }
  return std::move(*event);
}

template <class Wanted>
Wanted ScriptedMember::await() {
  for (;;) {
    engine::Event event = next_event();
    if (auto* wanted = std::get_if<Wanted>(&event)) return std::move(*wanted);
  }
}

void ScriptedMember::start() {
  auto opened = Storage::open(options_, *this, [this](engine::Event event) {
    // No step waits for a failure during the last checkpoint.
    const auto* failed = std::get_if<engine::StorageFailed>(&event);
    if (failed != nullptr && failed->error.code == Errc::corruption) found_damage_ = true;
    inbox_.put(std::move(event));
  });
  if (!opened) throw Stopped{opened.error()};
  storage_ = std::move(opened->storage);
  machine_ = std::move(opened->recovered.machine);
  check_state(*machine_);
  for (const raft::EntryPtr& entry : opened->recovered.raft.entries)
    if (entry->id.index == machine_->applied().next()) storage_->state().apply(apply_next(*machine_));
  expect(machine_->applied().value() >= acknowledged_, "acknowledged entries are lost");
  storage_->state().set_durable(machine_->applied());
}

void ScriptedMember::write_log(raft::Write write, Index last) {
  write.id = raft::WriteId(++writes_);
  storage_->log().submit(std::move(write));
  await<engine::LogDurable>();
  acknowledged_ = last.value();
}

void ScriptedMember::write(int entries) {
  for (int count = 0; count < entries; ++count) {
    const Index index = machine_->applied().next();
    raft::Write write;
    write.entries = {make_entry(1, index.value(), std::string(5000, 'e'))};
    write_log(std::move(write), index);
    storage_->state().apply(apply_next(*machine_));
    storage_->state().set_durable(index);
  }
}

void ScriptedMember::checkpoint() {
  storage_->state().checkpoint(1);
  storage_->log().cut(await<engine::CheckpointDone>().applied);
}

void ScriptedMember::read() {
  storage_->log().read(MemberId(2), machine_->applied(), 1);
  await<engine::LogEntries>();
  const Revision from = machine_->meta().compacted.plus(2);
  const Revision to = machine_->revision();
  storage_->state().read_history(1, {mvcc::KeySelector::Kind::prefix, "", "", false, false, true, false}, from, to, {1 << 20});
  expect(await<engine::HistoryRead>().batches.size() == to.minus(from) + 1, "history is missing");
  storage_->state().read_overlay(2, {.keys = {"a", "z"}, .at = from, .until = to});
  await<engine::OverlayRead>();
}

std::vector<raft::SnapshotChunk> ScriptedMember::send_snapshot() {
  std::vector<raft::SnapshotChunk> chunks;
  raft::SnapshotRead request{MemberId(2), std::nullopt, machine_->applied(), 0, 8000};
  while (chunks.empty() || !chunks.back().done) {
    storage_->snapshots().read(request, engine::SnapshotContent::history);
    const auto chunk = await<engine::SnapshotChunkRead>().chunk;
    if (!chunk) break;
    request.meta = chunk->meta;
    request.offset += chunk->bytes.size();
    chunks.push_back(*chunk);
  }
  storage_->snapshots().release(request.peer);
  return chunks;
}

void ScriptedMember::receive_snapshot(const std::vector<raft::SnapshotChunk>& chunks, engine::LoadKeys keys) {
  const raft::SnapshotMeta& meta = chunks.front().meta;
  if (machine_->applied() >= meta.last.index) return;
  for (const raft::SnapshotChunk& chunk : chunks) {
    storage_->snapshots().store({meta, chunk.offset, chunk.bytes, chunk.done}, keys);
    if (!await<engine::SnapshotStored>().ok) throw Stopped{{Errc::io_error, "the snapshot was refused"}};
  }
  if (!chunks.back().done) return;
  raft::Write write;
  write.install_snapshot = meta;
  write_log(std::move(write), meta.last.index);
  storage_->snapshots().load_installed(meta);
  machine_ = await<engine::MachineLoaded>().machine;
  check_state(*machine_);
}

engine::ScrubStatus ScriptedMember::scrub() {
  storage_->scrub().begin(++passes_);
  for (;;) {
    const auto status = await<engine::ScrubNews>().status;
    if (status->needs_rejoin) throw Stopped{{Errc::corruption, status->problem}};
    if (status->begun_pass >= passes_ && !status->running) return *status;
  }
}

}  // namespace conclave::storage::test
