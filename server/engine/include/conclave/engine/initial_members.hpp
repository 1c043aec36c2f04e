#pragma once

#include <span>
#include <string>
#include <string_view>

#include "conclave/base/member_list.hpp"
#include "conclave/base/result.hpp"
#include "conclave/raft/types.hpp"

/// The ids that follow from a cluster's token and initial members. They must be the same on every member and in every version,
/// because they are stored on disk and sent in every handshake.
namespace conclave::engine {

using InitialMember = ListedMember;

/// An id that cannot repeat, because it comes from the random incarnation of the cluster's first data directory. Never zero.
[[nodiscard]] ClusterId drawn_cluster_id(std::string_view token, Incarnation first);
/// The id under --initial-cluster, which every member computes by itself. `members` are sorted by name. The address is left out for
/// a member that is `alone`, that is, started without a list. Never zero.
[[nodiscard]] ClusterId cluster_id(std::string_view token, std::span<const InitialMember> members, bool alone);
/// The first membership: all members vote, and no incarnation or timeline is known yet. Two names with the same id are
/// invalid_argument.
[[nodiscard]] Result<raft::Membership> founding_membership(std::string_view token, std::span<const InitialMember> members);

}  // namespace conclave::engine
