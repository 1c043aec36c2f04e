/// Starts of members whose log goes further than their checkpoint, and who know how much of it is committed.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "bare_member.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/codec/command_codec.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "io_hooks.hpp"

using namespace conclave;
using namespace conclave::storage;
using namespace conclave::storage::test;

namespace {

const codec::BatchCodec codec_of_batches;

/// As conclaved opens it.
Options reading_options(const std::filesystem::path& directory) {
  auto options = small_options(directory);
  options.batches = &codec_of_batches;
  return options;
}

/// A batch that puts one of a few keys.
raft::EntryPtr put_entry(std::uint64_t term, std::uint64_t index) {
  const std::string key = "key" + std::to_string(index % 13);
  const std::string value =
      "term " + std::to_string(term) + " index " + std::to_string(index) + std::string(index * 131 % 900, 'v');
  mvcc::PutOp put;
  put.key = key;
  put.value = value;
  const std::array<engine::PendingCommand, 1> commands{
      engine::PendingCommand{MemberId(1), Incarnation(1), index, {}, 0, codec::encode_command(mvcc::Op{put})}};
  const auto stamp = cluster_time_from_millis(static_cast<std::int64_t>(index));
  return std::make_shared<raft::Entry>(
      raft::Entry{{Term(term), Index(index)}, codec_of_batches.encode({MachineVersion(1), stamp}, commands)});
}

mvcc::StateDelta apply_entry_to(mvcc::Machine& machine, const raft::Entry& entry) {
  Arena arena;
  const auto batch = codec_of_batches.decode(std::get<Bytes>(entry.body), arena);
  if (!batch.has_value()) std::abort();
  return machine.apply(entry.id.index, entry.id.term, *batch).delta;
}

/// The state with entries of these terms, from index 1 on.
std::uint64_t hash_of(const std::vector<std::uint64_t>& terms) {
  mvcc::Machine machine;
  for (std::uint64_t i = 1; i <= terms.size(); ++i) static_cast<void>(apply_entry_to(machine, *put_entry(terms[i - 1], i)));
  return machine.state_hash();
}

/// One life of a member: it writes entries of `term` up to `last`, applies all but the last two of them, and dies without a
/// checkpoint of its own accord.
int live_and_die(const Options& options, std::uint64_t term, std::uint64_t last) {
  auto storage = open_storage(options);
  if (!storage.has_value()) return 1;
  auto& found = storage->opened.recovered;
  auto& state = storage->opened.storage->state();
  for (const auto& entry : found.raft.entries) {  // what the engine does with those that turn out to be committed
    if (entry->id.index > found.machine->applied()) state.apply(apply_entry_to(*found.machine, *entry));
  }
  state.set_durable(found.machine->applied());
  for (std::uint64_t i = found.machine->applied().value() + 1; i <= last; ++i) {
    const auto entry = put_entry(term, i);
    write_entries(*storage, i, {entry});
    if (i + 2 > last) continue;
    state.apply(apply_entry_to(*found.machine, *entry));
    state.set_durable(entry->id.index);
  }
  ::_exit(0);  // before the storage ends in order
}

void check_found(const engine::Recovered& found, std::uint64_t checkpoint, std::uint64_t applied,
                 const std::vector<std::uint64_t>& terms) {
  CHECK(found.machine->applied() == Index(applied));
  CHECK(found.raft.applied == Index(applied));
  REQUIRE(found.checkpoint.has_value());
  CHECK(found.checkpoint->index == Index(checkpoint));
  CHECK(found.machine->state_hash() == hash_of({terms.begin(), terms.begin() + static_cast<std::ptrdiff_t>(applied)}));
  REQUIRE_FALSE(found.raft.entries.empty());
  CHECK(found.raft.entries.back()->id.index == Index(terms.size()));
  CHECK(found.raft.stamp == raft::Stamp(terms.size()));
}

/// Makes the mark what a program wrote that says nothing of what is committed.
void forget_settled(const Options& options) {
  std::fstream mark(options.directory / "MARK", std::ios::in | std::ios::out | std::ios::binary);
  for (const int slot : {0, 512}) {
    mark.seekp(slot + 16);
    mark.write("\0\0\0\0\0\0\0\0\0\0\0\0", 12);
  }
}

}  // namespace

TEST_CASE("what is known to be committed is applied before the engine gets the log") {
  const conclave::test::ScratchDir scratch;
  const auto options = reading_options(scratch.path());
  REQUIRE(run_and_die([&] { return live_and_die(options, 1, 500); }) == 0);
  const std::vector<std::uint64_t> terms(500, 1);
  {
    const auto storage = open_storage(options);
    if (!storage.has_value()) FAIL(storage.error().message());
    // The mark goes with the write of a log record: it knows what was applied before the last one.
    check_found(storage->opened.recovered, 0, 498, terms);
  }
  // The end in order made a checkpoint.
  const auto storage = open_storage(options);
  REQUIRE(storage.has_value());
  check_found(storage->opened.recovered, 498, 498, terms);
}

TEST_CASE("a start writes the history of its log only if that would take too much memory") {
  const conclave::test::ScratchDir scratch;
  auto options = reading_options(scratch.path());
  REQUIRE(run_and_die([&] { return live_and_die(options, 1, 500); }) == 0);
  const bool has_memory = GENERATE(false, true);
  options.dirty_bytes_max = has_memory ? 256 << 10 : 16 << 10;
  std::atomic<bool> has_written_early = false;
  const HookedIo hooks({.written = [&](const std::string& path) {
    std::array<char, 16> thread{};
    ::pthread_getname_np(::pthread_self(), thread.data(), thread.size());
    if (path.contains("db/history/") && std::string_view(thread.data()) != "state") has_written_early = true;
  }});
  const auto storage = open_storage(options);
  if (!storage.has_value()) FAIL(storage.error().message());
  CHECK(has_written_early != has_memory);
  check_found(storage->opened.recovered, 0, 498, std::vector<std::uint64_t>(500, 1));
}

TEST_CASE("a member that dies again and again goes on from its last checkpoint each time") {
  const conclave::test::ScratchDir scratch;
  const auto options = reading_options(scratch.path());
  for (std::uint64_t life = 1; life <= 4; ++life) REQUIRE(run_and_die([&] { return live_and_die(options, 1, life * 150); }) == 0);
  const auto storage = open_storage(options);
  if (!storage.has_value()) FAIL(storage.error().message());
  check_found(storage->opened.recovered, 0, 598, std::vector<std::uint64_t>(600, 1));
}

TEST_CASE("entries that others took the place of are not applied, though they stand in the log") {
  const conclave::test::ScratchDir scratch;
  const auto options = reading_options(scratch.path());
  const int status = run_and_die([&]() -> int {
    auto storage = open_storage(options);
    if (!storage.has_value()) return 1;
    std::vector<raft::EntryPtr> never_committed;
    for (std::uint64_t i = 1; i <= 40; ++i) never_committed.push_back(put_entry(1, i));
    write_entries(*storage, 1, never_committed);
    raft::Write write;
    write.id = raft::WriteId(2);
    write.truncate_from = Index(11);
    for (std::uint64_t i = 11; i <= 40; ++i) write.entries.push_back(put_entry(2, i));
    const auto entries = write.entries;
    storage->opened.storage->log().submit(std::move(write));
    while (wait_for<engine::LogDurable>(*storage->inbox).id < raft::WriteId(2)) {
    }
    auto& machine = *storage->opened.recovered.machine;
    for (std::uint64_t i = 1; i <= 40; ++i) {
      storage->opened.storage->state().apply(apply_entry_to(machine, i <= 10 ? *never_committed[i - 1] : *entries[i - 11]));
    }
    storage->opened.storage->state().set_durable(Index(40));
    write_entries(*storage, 3, {put_entry(2, 41)});
    ::_exit(0);
  });
  REQUIRE(status == 0);
  std::vector<std::uint64_t> terms(41, 2);
  std::fill(terms.begin(), terms.begin() + 10, 1);

  // Readers keep no entry in memory, so the truncation reaches back beyond what they hold.
  NullLogSink quiet;
  const auto checked = check_directory(scratch.path(), codec_of_batches, quiet, [](const std::string&) {});
  if (!checked.has_value()) FAIL(checked.error().message());
  const auto stopped = read_stopped_member(scratch.path(), codec_of_batches, quiet);
  if (!stopped.has_value()) FAIL(stopped.error().message());
  CHECK(stopped->machine->state_hash() == hash_of(terms));

  const auto storage = open_storage(options);
  if (!storage.has_value()) FAIL(storage.error().message());
  check_found(storage->opened.recovered, 0, 40, terms);
}

TEST_CASE("a log whose mark does not say what is committed goes to the engine whole") {
  const conclave::test::ScratchDir scratch;
  const auto options = reading_options(scratch.path());
  REQUIRE(run_and_die([&] { return live_and_die(options, 1, 100); }) == 0);
  forget_settled(options);
  const auto storage = open_storage(options);
  if (!storage.has_value()) FAIL(storage.error().message());
  CHECK(storage->opened.recovered.machine->applied() == Index(0));
  CHECK(storage->opened.recovered.raft.entries.size() == 100);
}

TEST_CASE("a batch of newer rules keeps a member from starting, and its directory as it was") {
  const conclave::test::ScratchDir scratch;
  const auto options = reading_options(scratch.path());
  const auto newer = mvcc::machine_version_max.next();
  const int status = run_and_die([&]() -> int {
    auto storage = open_storage(options);
    if (!storage.has_value()) return 1;
    for (std::uint64_t i = 1; i <= 30; ++i) write_entries(*storage, i, {put_entry(1, i)});
    const auto payload = codec_of_batches.encode({newer}, {});
    write_entries(*storage, 31, {std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(31)}, payload})});
    storage->opened.storage->state().set_durable(Index(31));  // a newer program applied it
    write_entries(*storage, 32, {put_entry(1, 32)});
    ::_exit(0);
  });
  REQUIRE(status == 0);
  for (int i = 0; i < 2; ++i) {
    const int refused = run_and_die([&] {
      const auto storage = open_storage(options);
      if (storage.has_value()) return 1;
      return storage.error().code == Errc::version_mismatch ? 0 : 2;
    });
    CHECK(refused == 0);
  }
  auto without = options;
  without.batches = nullptr;
  const auto storage = open_storage(without);
  REQUIRE(storage.has_value());
  CHECK(storage->opened.recovered.machine->applied() == Index(0));
}
