#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/storage/options.hpp"

/// Read-only access to the data directory of a stopped member. Nothing in the directory is created, changed or removed, so it may
/// be write-protected or belong to another user. The database's small files are copied to a private directory under $TMPDIR
/// meanwhile.
///
/// Errors: already_exists (a member has the directory open), wrong_member (it is not a data directory), version_mismatch, io_error,
/// and corruption, whose text names the file or table and the offset.
namespace conclave::storage {

/// Verifies every checksum of the log, the state and the history, the chain of the log's records, and that state and log fit
/// together, by applying the committed entries that the log has beyond the state. `say` gets a line for each part that is intact.
[[nodiscard]] Result<void> check_directory(const std::filesystem::path& directory, const engine::BatchCodec& batches, LogSink& log,
                                           const std::function<void(const std::string&)>& say);

/// When the member last noted a new revision, in milliseconds since 1970. It does so about once a second. Cheap, and the member may
/// be running.
[[nodiscard]] std::optional<std::int64_t> last_write_millis(const std::filesystem::path& directory);

/// Everything that a stopped member knows.
struct StoppedMember {
  Owner owner;
  Incarnation incarnation;
  bool fresh = false;                      ///< nothing was ever written to its log
  raft::Membership membership;             ///< as of the end of its log
  std::unique_ptr<mvcc::Machine> machine;  ///< with the whole log applied, including entries that may not be committed
  std::optional<std::int64_t> last_write_millis;
};
/// `scratch`, unless empty, is used in the place of $TMPDIR.
[[nodiscard]] Result<StoppedMember> read_stopped_member(const std::filesystem::path& directory, const engine::BatchCodec& batches,
                                                        LogSink& log, const std::filesystem::path& scratch = {});

}  // namespace conclave::storage
