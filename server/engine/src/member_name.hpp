#pragma once

#include <algorithm>
#include <string_view>

#include "conclave/raft/types.hpp"

namespace conclave::engine {

/// For the log, beside the id. Empty if this member's log does not have that member yet. It lives as long as `membership`.
[[nodiscard]] inline std::string_view member_name(const raft::Membership& membership, MemberId id) {
  const auto found = std::ranges::find(membership.members, id, &raft::Member::id);
  return found == membership.members.end() ? std::string_view() : found->name;
}

}  // namespace conclave::engine
