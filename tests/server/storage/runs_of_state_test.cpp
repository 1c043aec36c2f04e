#include <array>
#include <map>

#include "bare_member.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "directories.hpp"

using namespace conclave;
using namespace conclave::storage;
using namespace conclave::storage::test;

namespace {

constexpr std::uint64_t keys = 50;

mvcc::StateDelta apply_one(mvcc::Machine& machine, std::uint64_t index) {
  const std::string key = "key" + std::to_string(index % keys);
  const std::string value(200 + index * 131 % 3000, 'v');
  mvcc::PutOp put;
  put.key = key;
  put.value = value;
  mvcc::DeleteOp gone;
  gone.keys.begin = key;
  const auto op = index % 11 == 0 ? mvcc::Op{gone} : mvcc::Op{put};
  const std::array<mvcc::Command, 1> commands{mvcc::Command{{}, {}, op}};
  const mvcc::Batch batch{MachineVersion(1), cluster_time_from_millis(static_cast<std::int64_t>(index)), commands};
  return machine.apply(Index(index), Term(1), batch).delta;
}

void hand_over(OpenStorage& storage, std::uint64_t first, std::uint64_t last) {
  auto& state = storage.opened.storage->state();
  for (std::uint64_t i = first; i <= last; ++i) {
    write_entries(storage, i, {make_entry(1, i, "entry")});
    state.apply(apply_one(*storage.opened.recovered.machine, i));
  }
  state.set_durable(Index(last));
}

void checkpoint(OpenStorage& storage) {
  storage.opened.storage->state().checkpoint(1 << 20);
  static_cast<void>(wait_for<engine::CheckpointDone>(*storage.inbox));
}

/// key -> size of its value.
std::map<std::string, std::size_t> values_at(std::uint64_t last) {
  std::map<std::string, std::size_t> values;
  for (std::uint64_t i = 1; i <= last; ++i) {
    const std::string key = "key" + std::to_string(i % keys);
    if (i % 11 == 0)
      values.erase(key);
    else
      values[key] = 200 + i * 131 % 3000;
  }
  return values;
}

void check_state(const OpenStorage& storage, std::uint64_t last) {
  const auto& machine = *storage.opened.recovered.machine;
  CHECK(machine.applied() == Index(last));
  std::map<std::string, std::size_t> values;
  for (std::uint64_t i = 0; i < keys; ++i) {
    const std::string key = "key" + std::to_string(i);
    if (const auto kv = machine.get(key)) values[key] = kv->value().size();
  }
  CHECK(values == values_at(last));
}

OpenStorage open_well(const Options& options) {
  auto storage = open_storage(options);
  if (!storage.has_value()) FAIL(storage.error().message());
  return std::move(*storage);
}

}  // namespace

TEST_CASE("a state is the same after any number of checkpoints, merges and starts") {
  const conclave::test::ScratchDir scratch;
  const auto options = small_options(scratch.path());
  std::uint64_t last = 0;
  for (int life = 0; life < 4; ++life) {
    auto storage = open_well(options);
    check_state(storage, last);
    for (int round = 0; round < 3; ++round) {
      hand_over(storage, last + 1, last + 40);
      last += 40;
      if (life != 2) checkpoint(storage);
    }
  }
  check_state(open_well(options), last);
  CHECK(names_in(options.directory / "db" / "runs").size() <= 4);
}

TEST_CASE("a run that is damaged keeps a member from starting") {
  const conclave::test::ScratchDir scratch;
  const auto options = small_options(scratch.path());
  {
    auto storage = open_well(options);
    hand_over(storage, 1, 20);
  }
  const auto files = names_in(options.directory / "db" / "runs");
  REQUIRE(files.size() == 1);
  flip_byte(options.directory / "db" / "runs" / *files.begin(), 100);
  const auto storage = open_storage(options);
  REQUIRE_FALSE(storage.has_value());
  CHECK(storage.error().code == Errc::corruption);
  CHECK(storage.error().context.find("runs/" + *files.begin()) != std::string::npos);
}
