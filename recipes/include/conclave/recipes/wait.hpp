#pragma once

#include <chrono>
#include <optional>
#include <stop_token>

#include "conclave/base/error.hpp"

namespace conclave::recipes {

/// How long to wait for something, and who may call the wait off. Calling it off leaves nothing behind: a place that was taken
/// meanwhile is given back in the background. A wait outlasts outages: if its lease expires meanwhile, it queues up again. It ends
/// with Errc::wrong_cluster when the cluster was replaced (ClientOptions::follow_restore).
struct Wait {
  /// None: as long as it takes. Zero, for a lock, a slot, an item or a gate: ask the servers once, and wait for nobody.
  std::optional<std::chrono::milliseconds> timeout{};
  std::stop_token stop{};
};

/// The error of a wait that ended at its timeout, mostly because somebody else had it. All of these are definite: what was waited
/// for is not held and will not be.
inline constexpr Errc timed_out = Errc::deadline_exceeded;
/// The error of a wait that ended at its timeout while no server could be asked: perhaps nobody has it. What the servers refuse, for
/// want of room (Errc::no_space) or of a permission, is an error at once.
inline constexpr Errc unanswered = Errc::not_sent;
/// The error of a try that would have to wait: somebody else has it, or no item is ready.
inline constexpr Errc busy = Errc::held;
/// The error of a wait that was called off.
inline constexpr Errc called_off = Errc::cancelled;
/// The error of a wait whose lease somebody revoked, or whose place in the queue somebody removed.
inline constexpr Errc lease_lost = Errc::session_expired;

}  // namespace conclave::recipes
