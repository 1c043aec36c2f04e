#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "conclave/backup/segment.hpp"
#include "target.hpp"

namespace conclave::shipper {

/// What a leader finds at the place before it writes there.
struct Survey {
  std::optional<Conflict> conflict{};  ///< if set, nothing else counts
  bool empty = false;
  std::optional<backup::LogEnd> end{};  ///< of the log that can be read there
  bool needs_copy = true;               ///< the files there are not enough, or not known to be
  bool log_continues = false;           ///< new segments may build on `end`, even if a new copy is needed
  std::int64_t copied = 0;              ///< when the newest copy was made, in milliseconds since 1970
};

/// Decides whether the place holds this member's history, and claims it if it does or if it is empty. The member must have applied
/// an entry of its own term, so that it knows everything that earlier leaders shipped. Errors: permission_denied (the backup has
/// another key), not_leader, and the archive's.
[[nodiscard]] Result<Survey> survey_place(const Target& target, Member& member, const backup::History& self);

/// Writes the file that tells other clusters that the place is taken.
[[nodiscard]] Result<void> write_claim(const Target& target, const backup::History& self);

/// Whether the backup lacks writes that an earlier leader had time to ship. `now` is the member's first look as leader.
[[nodiscard]] Result<bool> is_stale(Member& member, const Member::Now& now, const backup::LogEnd& end);

}  // namespace conclave::shipper
