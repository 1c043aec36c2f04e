#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/location/location.hpp"
#include "conclave/restore/state_rows.hpp"

namespace conclave::restore {

/// The target of a point-in-time restore. Without either field the newest state is restored.
struct Until {
  std::optional<Revision> revision;    ///< the last one that is in it
  std::optional<std::int64_t> millis;  ///< since 1970: what was committed by then

  [[nodiscard]] bool includes(const backup::SnapshotPartName::End& snapshot) const {
    return (!revision || snapshot.revision <= *revision) && (!millis || snapshot.made <= *millis);
  }
};

/// Options for reading a backup.
struct Reading {
  const backup::Key* key = nullptr;  ///< must outlive the reader; if null, an encrypted file is an error
  std::vector<std::string> skip{};   ///< files with these name prefixes are ignored
  bool allow_unencrypted = false;    ///< with a key: also read files that are not encrypted
  bool salvage = false;              ///< give the newest state that damage allows, with RestoredState::damage, instead of an error
};

/// Rebuilds the state from a snapshot and the log after it. All files that it needs are verified first. If one is missing or
/// damaged, the error names it, the offset, and what can be restored without it. Errors beside the location's:
/// invalid_argument (no backup, or none of that moment), wrong_cluster (files of two histories), permission_denied (another key),
/// unauthenticated (a file that is not encrypted). A time after the end of the backup or in a gap gives a warning.
[[nodiscard]] Result<RestoredState> state_at_location(location::Location& store, const Until& until, const Reading& reading = {});

/// Returns a warning if the cluster has stopped or moved this backup, and else an empty string.
[[nodiscard]] Result<std::string> discontinuation_of(location::Location& store);
/// Nothing: the backup is not discontinued. Empty: it was turned off.
[[nodiscard]] Result<std::optional<std::string>> next_location_of(location::Location& store);

}  // namespace conclave::restore
