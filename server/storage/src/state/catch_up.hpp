#pragma once

#include <functional>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/mvcc/machine.hpp"
#include "disk_watch.hpp"
#include "log_index.hpp"
#include "state_writer.hpp"

namespace conclave::storage {

/// Applies the committed log entries after `machine`'s index up to `settled`. It reads them in batches, so that it needs no more
/// memory than a running member, and on another thread. `changed` gets the deltas of each batch. Errors: those of
/// engine::batch_of() and of `changed`, and corruption if an entry is missing.
[[nodiscard]] Result<void> replay(const LogIndex& log, Index settled, const engine::BatchCodec& batches, mvcc::Machine& machine,
                                  const std::function<Result<void>(std::vector<mvcc::StateDelta>)>& changed);

/// The same for a member that starts: `writer` is at the machine's index, gets the deltas, and writes them once they exceed
/// `dirty_bytes_max`.
[[nodiscard]] Result<void> catch_up(const LogIndex& log, Index settled, const engine::BatchCodec& batches, mvcc::Machine& machine,
                                    StateWriter& writer, DiskWatch& disk, std::size_t dirty_bytes_max);

}  // namespace conclave::storage
