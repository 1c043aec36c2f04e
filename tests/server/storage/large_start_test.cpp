/// Starts of members with much data.
#include <array>

#include "bare_member.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::storage::test {
namespace {

/// Writes a log entry, and applies 500 puts of new keys for it. Every tenth value is large.
void write_and_apply(OpenStorage& storage, std::uint64_t index) {
  write_entries(storage, index, {make_entry(1, index, "entry")});
  std::array<std::string, 500> keys;
  const std::string value(2000, 'v');
  std::vector<mvcc::Command> commands;
  for (std::size_t number = 0; number < keys.size(); ++number) {
    keys[number] = std::to_string(number) + "/" + std::to_string(index);
    mvcc::PutOp put;
    put.key = keys[number];
    put.value = ByteView(value).substr(0, number % 10 == 0 ? value.size() : 900);
    commands.push_back({{}, {}, mvcc::Op{put}});
  }
  if (index == 1) commands.insert(commands.begin(), {{}, {}, mvcc::SetMachineVersion{mvcc::machine_version_max}});
  const mvcc::Batch batch{MachineVersion(1), cluster_time_from_millis(static_cast<std::int64_t>(index)), commands};
  storage.opened.storage->state().apply(storage.opened.recovered.machine->apply(Index(index), Term(1), batch).delta);
  storage.opened.storage->state().set_durable(Index(index));
}

}  // namespace

TEST_CASE("a start loads all keys, although it reads them in parts") {
  const conclave::test::ScratchDir scratch;
  Options options = small_options(scratch.path());
  options.chunk_bytes = Options().chunk_bytes;
  options.dirty_bytes_max = Options().dirty_bytes_max;
  constexpr std::uint64_t applied = 60;
  std::uint64_t hash = 0;
  {
    auto storage = open_storage(options);
    REQUIRE(storage.has_value());
    for (std::uint64_t index = 1; index <= applied; ++index) write_and_apply(*storage, index);
    hash = storage->opened.recovered.machine->state_hash();
    storage->opened.storage->state().checkpoint(storage->opened.recovered.machine->data_bytes());
    static_cast<void>(wait_for<engine::CheckpointDone>(*storage->inbox));
  }
  const auto again = open_storage(options);
  REQUIRE(again.has_value());
  const engine::Recovered& recovered = again->opened.recovered;
  CHECK(recovered.machine->key_count() == applied * 500);
  CHECK(recovered.machine->state_hash() == hash);
}

}  // namespace conclave::storage::test
