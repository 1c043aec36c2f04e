#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/archive/archive.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/restore/state_rows.hpp"

namespace conclave::restore {

/// Up to where a continuous backup is followed; nothing: to its end.
struct Until {
  std::optional<Revision> revision;    ///< the last one that is in it
  std::optional<std::int64_t> millis;  ///< since 1970: what was committed by then
};

/// How it is read.
struct Reading {
  const backup::Key* key = nullptr;  ///< outlives it; null: what is encrypted is an error
  std::vector<std::string> skip{};   ///< files whose names begin so are as good as gone
  bool allow_unencrypted = false;    ///< with a key: also read files that it does not vouch for
};

/// The state that a copy in the archive and the log after it make. All files that it takes are read and checked before. Where one
/// is missing or damaged the error names it, its place, and what can be restored without it. Errors beside the archive's:
/// invalid_argument (no backup, or none of that moment), wrong_cluster (files of two histories), permission_denied (another key),
/// unauthenticated (a file that the key does not vouch for). A time after the end of the backup or in a gap gives a warning.
[[nodiscard]] Result<RestoredState> state_of_archive(archive::Archive& archive, const Until& until, const Reading& reading = {});

/// For the operator: that the cluster went on without this backup, and where its next one is. Empty: nothing says so.
[[nodiscard]] Result<std::string> discontinuation_of(archive::Archive& archive);

}  // namespace conclave::restore
