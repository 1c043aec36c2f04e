#pragma once

#include <cstdint>
#include <filesystem>

#include "conclave/backup/key.hpp"
#include "conclave/restore/state_rows.hpp"

/// Importing etcd's data (docs/decisions/0160).
namespace conclave::restore {

/// Whether the path is a database file in etcd's format, a data directory of etcd, or the directory `member` in that.
[[nodiscard]] bool is_etcd_source(const std::filesystem::path& path);

/// Verifies the source completely and changes nothing in it. The state keeps the database mapped, and locked against a start of
/// etcd. Like any source that is not encrypted, it is refused if there is a `key`, unless `allow_unencrypted`. Errors name the
/// path: io_error, corruption, version_mismatch, already_exists (etcd is running), too_large (a limit of conclave), unsupported (a
/// data directory holds something that its database lacks), unauthenticated.
[[nodiscard]] Result<RestoredState> state_of_etcd(const std::filesystem::path& path, const backup::Key* key = nullptr,
                                                  bool allow_unencrypted = false);

/// The log index that state_of_etcd() would give, found without reading all of the source.
[[nodiscard]] Result<Index> index_of_etcd(const std::filesystem::path& path);

/// no_space if an imported state exceeds the quota, so that the new cluster would reject all writes.
[[nodiscard]] Result<void> check_quota(const RestoredState& state, std::uint64_t quota_bytes);

}  // namespace conclave::restore
