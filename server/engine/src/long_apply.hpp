#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "conclave/base/arena.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/mvcc/watch_index.hpp"
#include "conclave/raft/ready.hpp"

namespace conclave::engine {

/// An entry that visits so many keys that applying it on the loop would stall heartbeats (docs/decisions/0152). The worker owns the
/// machine until it is done. Meanwhile the engine runs raft and tells the ages of leases. Its machine is a stand-in without keys.
/// Without `entry` and `machine` the engine waits in the same way for the state of an installed snapshot.
struct LongApply {
  using GroupEvents = std::vector<std::pair<mvcc::WatchGroupId, mvcc::EventBatchPtr>>;
  /// What status() reports meanwhile.
  struct Sizes {
    std::uint64_t keys = 0;
    std::uint64_t data_bytes = 0;
    std::uint64_t leases = 0;
    bool short_of_room = false;
  };

  /// On the worker's thread.
  void run();

  raft::EntryPtr entry;
  Arena arena;  ///< with `entry`, what `batch` points into
  mvcc::Batch batch;
  std::unique_ptr<mvcc::Machine> machine;
  std::shared_ptr<const mvcc::WatchIndex> watches;  ///< the engine does not change it meanwhile
  Sizes before;

  mvcc::ApplyResult result{};
  std::vector<GroupEvents> events_by_group{};  ///< for each of result.events
  std::uint64_t history_bytes = 0;
};

}  // namespace conclave::engine
