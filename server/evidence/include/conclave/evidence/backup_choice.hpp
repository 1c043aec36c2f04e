#pragma once

#include <span>

#include "conclave/base/state_copy.hpp"

/// Decides which cluster may continue a backup location, and which of its timelines counts.
namespace conclave::evidence {

/// One timeline of a backup location. Lists of them begin with the oldest.
struct BackupTimeline {
  StateCopy copy;
  bool overlaps = false;  ///< the timeline before it kept writing after this one began, and no operator has given that up
};

/// Whether the restored or recovered cluster `history` may become the next timeline. Its parent must be among `timelines`, and its
/// revisions must begin above those of the timelines after the parent, or it may be an older cluster that has returned.
[[nodiscard]] bool may_continue(std::span<const BackupTimeline> timelines, const History& history);

/// Sets the `standing` of each copy. The last timeline counts, unless a restored one overlaps and so may be a drill.
void rank_timelines(std::span<BackupTimeline> timelines);

}  // namespace conclave::evidence
