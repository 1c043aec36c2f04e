#pragma once

#include <cstdint>

#include "conclave/base/ids.hpp"

namespace conclave {

/// A member's proof to its clients of where its timeline comes from. All zero: it has no timeline yet, and so no proof.
struct Ancestry {
  ClusterId parent_cluster{};  ///< this and the next are set only by a recovery: a restored copy may be a drill
  TimelineId parent{};
  Revision first_revision{};  ///< at least 1; it orders the recoveries of one cluster
  bool operator==(const Ancestry&) const = default;
};

/// One life of a cluster, as a client sees it.
struct Lineage {
  ClusterId cluster{};
  TimelineId timeline{};  ///< zero: none yet
  Ancestry ancestry{};
  bool operator==(const Lineage&) const = default;
};

/// A recovered timeline inherits the upper half of its parent's id. Every copy of the state records that id, so a client can
/// recognize its cluster after any number of recoveries, whichever copies they started from.
inline constexpr std::uint64_t timeline_family_mask = 0xffff'ffff'0000'0000;

[[nodiscard]] constexpr bool is_same_family(TimelineId one, TimelineId other) {
  return !one.is_zero() && !other.is_zero() && ((one.value() ^ other.value()) & timeline_family_mask) == 0;
}

/// The id of a timeline that was recovered from `parent`. Its last bit differs from the parent's, whatever was drawn.
[[nodiscard]] constexpr TimelineId recovered_timeline_id(TimelineId parent, TimelineId drawn) {
  const std::uint64_t family = parent.value() & timeline_family_mask;
  if (family == 0) return drawn;
  return TimelineId(family | ((parent.value() ^ (drawn.value() | 1U)) & ~timeline_family_mask));
}

}  // namespace conclave
