#pragma once

#include <cstddef>

#include "conclave/engine/next_step.hpp"

namespace conclave::engine {

/// Whether the voters that are `available` are a majority once `leaving` has no vote any more. Zero: nobody leaves.
template <class Available>
[[nodiscard]] bool keeps_quorum(const ClusterSeen& seen, MemberId leaving, Available available) {
  std::size_t voters = 0;
  std::size_t counted = 0;
  for (const MemberSeen& member : seen.members) {
    if (!member.votes || (!leaving.is_zero() && member.id == leaving)) continue;
    ++voters;
    counted += available(member) ? 1U : 0U;
  }
  return counted > voters / 2;
}

/// The same for the voters that respond.
[[nodiscard]] inline bool keeps_quorum(const ClusterSeen& seen, MemberId leaving) {
  return keeps_quorum(seen, leaving, [](const MemberSeen& member) { return member.answers; });
}

}  // namespace conclave::engine
