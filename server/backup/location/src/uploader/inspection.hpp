#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "conclave/backup/segment.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// The state of the backup location before a leader writes to it.
struct Inspection {
  std::optional<Conflict> conflict{};  ///< if set, nothing else counts
  bool empty = false;
  std::optional<backup::LogEnd> end{};  ///< of the log that can be read there
  bool needs_snapshot = true;           ///< the files there are not enough, or not known to be
  bool log_continues = false;           ///< new segments may build on `end`, even if a new snapshot is needed
  std::int64_t snapshot_millis = 0;     ///< when the newest snapshot was taken, in milliseconds since 1970
};

/// Decides whether the location holds this member's history, and claims it if it does or if it is empty. The member must have
/// applied an entry of its own term, so that it knows everything that earlier leaders uploaded. Errors: permission_denied (the
/// backup has another key), not_leader, and the location's.
[[nodiscard]] Result<Inspection> inspect_location(const Target& target, Member& member, const HistoryId& self);

/// Writes the file that tells other clusters that the location is taken.
[[nodiscard]] Result<void> write_claim(const Target& target, const HistoryId& self);

/// Whether the backup lacks writes that an earlier leader had time to upload. `now` is the member's state when it became leader.
[[nodiscard]] Result<bool> is_stale(Member& member, const Member::Now& now, const backup::LogEnd& end);

}  // namespace conclave::uploader
