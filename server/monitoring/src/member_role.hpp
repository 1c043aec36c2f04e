#pragma once

#include <algorithm>

#include "conclave/raft/types.hpp"

namespace conclave::monitoring {

/// "voter", "spare", "replica" or "learner", as in `conclavectl member list`.
[[nodiscard]] inline const char* member_role(const raft::Membership& membership, const raft::Member& member) {
  if (std::ranges::binary_search(membership.voters, member.id)) return "voter";
  if (member.replica) return "replica";
  return member.standby ? "spare" : "learner";
}

}  // namespace conclave::monitoring
