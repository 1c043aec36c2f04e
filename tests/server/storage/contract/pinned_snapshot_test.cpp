/// Snapshots of the real storage, with values that are stored by reference.
#include <string>

#include "conclave/test/catch.hpp"
#include "scenario.hpp"
#include "wired_tiger_medium.hpp"

namespace conclave::contract {

TEST_CASE("a snapshot takes no disk space, survives the deletion of its data, and has each large value once") {
  using engine::SnapshotContent;
  constexpr std::uint64_t mib = 1 << 20, keys = 40;
  const auto [content, copies] = GENERATE(std::pair(SnapshotContent::current, 1U), std::pair(SnapshotContent::history, 2U));
  const auto load = GENERATE(engine::LoadKeys::from_stream, engine::LoadKeys::after_install);
  Member source(make_wired_tiger_medium), target(make_wired_tiger_medium);
  Driver sender(source), receiver(target);
  sender.raise_version();
  for (const char version : {'1', '2'})
    for (std::uint64_t key = 0; key < keys; ++key) sender.put({{"k" + std::to_string(key), std::string(mib, version)}});
  const std::uint64_t hash = sender.machine().state_hash();
  const std::uint64_t full = sender.checkpoint().db_size;
  const auto delete_all = [](Driver& driver) {
    driver.erase_prefix("k");
    driver.put({{"last", "1"}});
    driver.compact(driver.machine().revision().value());
    return driver.checkpoint().db_size;
  };

  raft::SnapshotRead request{MemberId(2), std::nullopt, Index(1), 0, 700'000};
  do {
    source.snapshots().read(request, content);
    const raft::SnapshotChunk chunk = source.wait<engine::SnapshotChunkRead>().chunk.value();
    if (request.offset == 0) CHECK(delete_all(sender) < full + 2 * mib);
    target.snapshots().store({chunk.meta, chunk.offset, chunk.bytes, chunk.done}, load);
    REQUIRE(target.wait<engine::SnapshotStored>().ok);
    request.meta = chunk.meta;
    request.offset += chunk.bytes.size();
  } while (request.offset < request.meta->total_bytes);
  CHECK(request.offset / mib == copies * keys);
  source.snapshots().release(request.peer);
  CHECK(sender.checkpoint().db_size < full - 60 * mib);

  raft::Write install;
  install.install_snapshot = request.meta;
  target.write(std::move(install));
  target.snapshots().load_installed(*request.meta);
  receiver.adopt(target.wait<engine::MachineLoaded>().machine);
  CHECK(receiver.machine().state_hash() == hash);
  if (content == SnapshotContent::current) return;
  target.state().read_history(1, {mvcc::KeySelector::Kind::single, "k7", ""}, Revision(1), receiver.machine().revision(),
                              {10 * mib});
  std::string versions;
  for (const auto& batch : target.wait<engine::HistoryRead>().batches) versions += batch->events.at(0).kv->value().at(mib - 1);
  CHECK(versions == "12");
  const std::uint64_t received = receiver.checkpoint().db_size;
  CHECK(delete_all(receiver) < received - 60 * mib);
}

}  // namespace conclave::contract
