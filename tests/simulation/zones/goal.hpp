#pragma once

#include <string>
#include <vector>

#include "zones/planner.hpp"

namespace conclave::sim::zones {

/// How many of these members are in the zone that has most of them.
[[nodiscard]] std::size_t largest_zone(const raft::Membership& membership, const std::vector<MemberId>& members);
[[nodiscard]] std::size_t voters_in(const raft::Membership& membership, const std::string& zone);
/// The most voters that a zone can have without taking the majority with it, but at least one.
[[nodiscard]] std::size_t zone_limit(const raft::Membership& membership);
/// Names, roles and zones, and the settings that concern them, on one line.
[[nodiscard]] std::string describe_roles(const raft::Membership& membership);

/// What a cluster without faults must still do to be as the operator wants it; empty: nothing.
[[nodiscard]] std::string distance_to_goal(const Fleet& fleet, const Planner& planner);

}  // namespace conclave::sim::zones
