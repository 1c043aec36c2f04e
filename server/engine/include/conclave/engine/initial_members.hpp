#pragma once

#include <span>
#include <string>
#include <string_view>

#include "conclave/base/member_list.hpp"
#include "conclave/base/result.hpp"
#include "conclave/raft/types.hpp"

/// What a cluster is made from: its token and its first members. The same on every member and in every version, for the numbers are
/// on disk and on every link.
namespace conclave::engine {

using Founder = ListedMember;

/// An id that cannot repeat, because it comes from the random incarnation of the cluster's first data directory. Never zero.
[[nodiscard]] ClusterId drawn_cluster_id(std::string_view token, Incarnation first);
/// The id under --initial-cluster, which every founder computes alone. `founders` are sorted by name. One that is `alone`, without
/// a list of members, counts without its address. Never zero.
[[nodiscard]] ClusterId cluster_id(std::string_view token, std::span<const Founder> founders, bool alone);
/// All vote, and neither a data directory nor the timeline is known yet. Two names with the same number are invalid_argument.
[[nodiscard]] Result<raft::Membership> founding_membership(std::string_view token, std::span<const Founder> founders);

}  // namespace conclave::engine
