#pragma once

#include <string_view>

#include "conclave/base/ids.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::engine {

/// The number of a member, from the cluster token and the member's name. Never zero.
[[nodiscard]] inline MemberId member_id(std::string_view token, std::string_view name) {
  return MemberId(NameHash().add("member").add(token).add(name).value());
}

/// True for a member that was added by its address alone, as etcd's clients do, and has not started yet.
[[nodiscard]] inline bool is_nameless(const raft::Member& member) { return member.name == member.peer_address; }

}  // namespace conclave::engine
