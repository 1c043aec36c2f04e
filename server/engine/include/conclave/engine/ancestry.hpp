#pragma once

#include <algorithm>

#include "conclave/base/lineage.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::engine {

[[nodiscard]] inline History history_of(ClusterId cluster, const raft::Timeline& timeline) {
  const Fork fork{{timeline.parent_cluster, timeline.parent}, timeline.restored_from, timeline.branch};
  return {{cluster, timeline.id}, decode_origin(fork, timeline.recovered)};
}

/// The proof that a member with this timeline gives to its clients.
[[nodiscard]] inline Ancestry ancestry_of(const raft::Timeline& timeline) {
  if (timeline.recovered) return {timeline.parent_cluster, timeline.parent, timeline.branch.first_revision};
  if (timeline.id.is_zero()) return {};  // a member that joins does not know yet whether its cluster was recovered
  return {.first_revision = std::max(timeline.branch.first_revision, Revision(1))};
}

}  // namespace conclave::engine
