#include "conclave/engine/initial_members.hpp"

#include <algorithm>

#include "conclave/base/name_hash.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::engine {

ClusterId drawn_cluster_id(std::string_view token, Incarnation first) {
  return ClusterId(NameHash().add("drawn").add(token).add(to_string(first)).value());
}

ClusterId cluster_id(std::string_view token, std::span<const InitialMember> members, bool alone) {
  NameHash hash;
  hash.add("cluster").add(token);
  for (const InitialMember& member : members) hash.add(member.name).add(alone ? "" : member.peer_address);
  return ClusterId(hash.value());
}

Result<raft::Membership> founding_membership(std::string_view token, std::span<const InitialMember> members) {
  raft::Membership membership;
  membership.timeline.founding = true;
  for (const InitialMember& member : members) {
    const MemberId id = member.id.is_zero() ? member_id(token, member.name) : member.id;
    membership.voters.push_back(id);
    membership.members.push_back({id, Incarnation(), member.name, member.peer_address, {}});
  }
  std::ranges::sort(membership.voters);
  std::ranges::sort(membership.members, {}, &raft::Member::id);
  if (std::ranges::adjacent_find(membership.voters) != membership.voters.end())
    return fail(Errc::invalid_argument, "two member names hash to the same member id; rename one of them");
  return membership;
}

}  // namespace conclave::engine
