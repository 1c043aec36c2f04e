#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include "conclave/backup/key.hpp"
#include "conclave/lifecycle/settings.hpp"
#include "conclave/lifecycle_core/actions.hpp"
#include "conclave/location/uploader.hpp"
#include "conclave/restore/state_rows.hpp"

/// Finds and reads the copies of the state. All calls block, but none for long on a backup that hangs.
namespace conclave::lifecycle {

/// The backup that the member writes to, or that its cluster is known to have had.
[[nodiscard]] uploader::Plan backup_of(const Options& options, const raft::Membership& membership);
/// Null without a key file.
[[nodiscard]] Result<std::unique_ptr<backup::Key>> key_of(const uploader::Plan& plan);
/// io_error if `location` is a path on a share that hangs. For use before calls that have no time limit.
[[nodiscard]] Result<void> check_responds(const std::string& location);
[[nodiscard]] action::FindSuccessors::Outcome find_successors(const uploader::Plan& plan, TimelineId own);
/// Whether a cluster has written there. It gives up after a second.
[[nodiscard]] Result<bool> holds_backup(const std::string& location, const std::string& endpoint);
/// Reads the state of a snapshot, of set-aside data, or of a backup as far as that is intact. `key` may be null, and outlives the
/// result.
[[nodiscard]] Result<restore::RestoredState> read_copy(const Options& options, const uploader::Plan& plan, const StateCopy& copy,
                                                       const backup::Key* key, LogSink& log);

/// Carries out a SurveyPlan. Thread-safe.
class Surveyor {
 public:
  Surveyor(const Options& options, LogSink& log) : options_(options), log_(log) {}

  /// A stored copy that would be chosen is read in full, once. Errors: those of the certificate files.
  [[nodiscard]] Result<Findings> run(const OwnView& view, std::optional<HistoryId> keep = {});

 private:
  [[nodiscard]] Result<doctor::StoredContent> content_of(const uploader::Plan& plan, const StateCopy& listed);

  const Options& options_;
  LogSink& log_;
  std::mutex mutex_;  // for `last_read_`, and so that only one state is in memory
  std::optional<std::pair<StateCopy, doctor::StoredContent>> last_read_;  // as listed, and as read
};

}  // namespace conclave::lifecycle
