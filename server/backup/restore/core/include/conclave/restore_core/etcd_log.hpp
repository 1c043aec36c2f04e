#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "conclave/mvcc/limits.hpp"
#include "conclave/restore_core/etcd_database.hpp"

/// What a data directory of etcd holds beside its database: the write-ahead log, and the v2 store.
namespace conclave::restore {

struct WalFileView {
  std::string name;
  ByteView bytes;
};

/// The part of a member's log that its database may lack. The views point into the files.
struct LogTailView {
  std::uint64_t first_index = 0;
  std::vector<ByteView> requests{};  ///< one for each entry, committed or not; empty if the entry has no request of the v3 API
};

/// Verifies all `files`, which are in the order of their names, and returns the entries after `consistent_index`. Errors:
/// corruption; unsupported (the log writes v2 data, or does not reach back to that index).
[[nodiscard]] Result<LogTailView> read_log_tail(const std::vector<WalFileView>& files, std::uint64_t consistent_index);

/// etcd 3.4 saves its consistent index only with a change of keys or users, so even after a clean stop its log may go on with
/// requests that changed nothing, or only leases. This grants and revokes those leases in `database`. Errors: unsupported, which
/// names the first entry that may change anything else.
[[nodiscard]] Result<void> settle_log_tail(const LogTailView& tail, const mvcc::Limits& limits, EtcdDatabaseView& database);

/// Checks a file member/snap/*.snap. Errors: corruption; unsupported (it has v2 data).
[[nodiscard]] Result<void> check_no_v2_data(ByteView snap_file);

}  // namespace conclave::restore
