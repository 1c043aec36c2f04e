#pragma once

#include <functional>
#include <map>
#include <memory>

#include "conclave/codec/batch_codec.hpp"
#include "conclave/codec/event_codec.hpp"
#include "core/swarm.hpp"
#include "engine/client_world.hpp"
#include "engine/store_oracle.hpp"
#include "raft/raft_oracle.hpp"

namespace conclave::sim {

class EngineNode;

/// What nodes and clients of one world share.
struct EngineWorld : ClientWorld {
  const Swarm& swarm;
  RaftOracle& raft;
  StoreOracle& store;
  codec::BatchCodec batches;
  codec::EventEncoder events;
  std::map<MemberId, std::unique_ptr<EngineNode>> nodes;
  /// A member is about to write this to its log: a place for an oracle.
  std::function<void(const EngineNode&, const raft::Write&)> on_log_write = [](const EngineNode&, const raft::Write&) {};
  /// A member's engine has finished a pass: a place for an oracle.
  std::function<void(const EngineNode&)> on_pass = [](const EngineNode&) {};
};

[[nodiscard]] raft::Member record_of(MemberId id);
[[nodiscard]] inline Incarnation incarnation_of(MemberId id) { return Incarnation(id.value() * 100); }

}  // namespace conclave::sim
