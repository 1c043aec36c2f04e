#pragma once

#include <functional>
#include <future>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/codec/row_codec.hpp"
#include "conclave/raft/types.hpp"
#include "conclave/storage/options.hpp"

namespace conclave::storage {

/// Passes the rows of a state to its argument, in snapshot order.
using GiveRows = std::function<Result<void>(const std::function<Result<void>(codec::Table table, ByteView key, ByteView value)>&)>;

/// Makes a new data directory that begins with a state as of `meta.last`, as if a leader had sent it. The directory is
/// missing or empty, and may be a mount point; it becomes a data directory only when it is complete, and what an interrupted call
/// left is removed by the next. Errors: already_exists (the directory is not empty), corruption (rows that are not in order),
/// io_error. The member begins in `term`, or in that of `meta.last` if it is later.
[[nodiscard]] Result<void> write_first_state(const Options& options, const raft::SnapshotMeta& meta, Term term,
                                             const GiveRows& rows, LogSink& log);

/// Debian's WiredTiger spins for up to a second at its first use, to calibrate a clock. The first call starts that on a thread of
/// its own, beside the rest of the program's start. The process waits for that thread when it exits.
std::shared_future<void> prepare_database_library();

}  // namespace conclave::storage
