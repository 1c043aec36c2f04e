#pragma once

#include "conclave/base/arena.hpp"
#include "conclave/base/result.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::engine {

/// The commands of a log entry, for `machine` at the index before it. A membership or empty entry has none. The result points into
/// the entry and the arena. A member must stop if this fails: corruption means that the batch does not decode, version_mismatch
/// that it needs a newer program.
[[nodiscard]] Result<mvcc::Batch> batch_of(const raft::Entry& entry, const mvcc::Machine& machine, const BatchCodec& batches,
                                           Arena& arena);

/// A backup uploads such entries late, because a restore loses nothing without them.
[[nodiscard]] bool only_renews(const mvcc::Batch& batch);
[[nodiscard]] bool only_renews(const raft::Entry& entry, const BatchCodec& batches);

}  // namespace conclave::engine
