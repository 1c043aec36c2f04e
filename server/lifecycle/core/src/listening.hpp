#pragma once

#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/peering/inquiry.hpp"

/// An empty member cannot know whether it is new or has lost its disk, and its options need not name the members that have joined
/// since. Only their calls show that it had a cluster, so it listens for them before it founds one.
namespace conclave::lifecycle {

/// How long the peer port must be open before every running peer has called. Zero: the member does not listen.
[[nodiscard]] Duration listening_time(const Config& config);

/// Whether a member that has called this one has data of a cluster that still counts on this one. A call alone does not show that:
/// the caller may have this address only from an outdated list in its options.
[[nodiscard]] bool counts_on(const ListedMember& self, const peering::PeerAnswer& visitor);

}  // namespace conclave::lifecycle
