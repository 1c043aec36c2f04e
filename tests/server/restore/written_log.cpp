#include "written_log.hpp"

#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/codec/command_codec.hpp"
#include "conclave/engine/entry_batch.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::restore_test {

Keys keys_of(const restore::RestoredState& state) {
  Keys keys;
  const auto read = state.rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
    if (table != codec::Table::keys) return {};
    const auto row = codec::decode_row(table, key, value);
    REQUIRE(row.has_value());
    keys.emplace(key, std::get<mvcc::KeyRow>(*row).kv->value());
    return {};
  });
  REQUIRE(read.has_value());
  return keys;
}

void check_mentions(const std::string& text, const std::vector<std::string>& parts) {
  for (const std::string& part : parts) {
    CAPTURE(text, part);
    CHECK(text.find(part) != std::string::npos);
  }
}

mvcc::ApplyResult WrittenLog::append(raft::EntryBody body) {
  entries_.push_back(std::make_shared<const raft::Entry>(raft::Entry{{term_, Index(entries_.size() + 1)}, std::move(body)}));
  return apply(*entries_.back(), live_);
}

void WrittenLog::begin_term() {
  term_ = term_.next();
  append(raft::NoOp{});
}

void WrittenLog::change_membership(const raft::Membership& membership) {
  settings_ = membership.settings;
  append(membership);
}

void WrittenLog::write(std::uint64_t entries) {
  for (; entries > 0; --entries) write_one();
}

void WrittenLog::write_one() {
  const Index index(entries_.size() + 1);
  std::vector<engine::PendingCommand> commands;
  std::vector<Keys> after;
  for (std::uint64_t count = chance_.between(1, 3); count > 0; --count) {
    const std::string key = "k" + std::to_string(chance_.between(0, 9));
    const std::string value(chance_.between(0, 40), static_cast<char>('a' + index.value() % 26));
    after.push_back(after.empty() ? (at.empty() ? Keys() : at.rbegin()->second) : after.back());
    after.back()[key] = value;
    mvcc::PutOp put{};
    put.key = key;
    put.value = value;
    commands.push_back({MemberId(1), incarnation_, index.value(), "", 0, codec::encode_command(mvcc::Op{put})});
  }
  const ClusterTime stamp = cluster_time_from_millis(static_cast<std::int64_t>(1000 * index.value()));
  const auto responses = append(batches_.encode({MachineVersion(1), stamp}, commands)).responses;
  for (std::size_t i = 0; i < after.size(); ++i) at[responses[i].revision] = after[i];
}

/// The threads of an uploader come here, too: Catch bears one at a time.
mvcc::ApplyResult WrittenLog::apply(const raft::Entry& entry, mvcc::Machine& machine) {
  arena_.clear();
  const auto batch = engine::batch_of(entry, machine, batches_, arena_);
  CONCLAVE_ASSERT(batch.has_value());
  return machine.apply(entry.id.index, entry.id.term, *batch);
}

WrittenLog::Copy WrittenLog::copy(Index index) {
  auto machine = std::make_unique<mvcc::Machine>();
  for (const raft::EntryPtr& entry : entries_)
    if (entry->id.index <= index) static_cast<void>(apply(*entry, *machine));
  Copy copy{{}, machine->revision()};
  const auto state = restore::state_of_machine(std::move(machine), cluster);
  codec::SnapshotWriter rows;
  rows.start(copy.bytes);
  const auto read = state.rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
    rows.add(table, key, value, copy.bytes);
    return {};
  });
  CONCLAVE_ASSERT(read.has_value());
  rows.finish(copy.bytes);
  return copy;
}

}  // namespace conclave::restore_test
