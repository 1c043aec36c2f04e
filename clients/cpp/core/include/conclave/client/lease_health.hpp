#pragma once

#include <algorithm>
#include <chrono>

#include "conclave/client/store.hpp"

namespace conclave::client {

/// A lease with a longer TTL is renewed and judged as if it had this one, so that no deadline overflows.
inline constexpr std::chrono::milliseconds tracked_ttl_max = std::chrono::hours(24 * 365);

/// `certain_for` is negative once the lease is lost.
[[nodiscard]] constexpr LeaseHealth health_of(std::chrono::milliseconds ttl, std::chrono::milliseconds certain_for) {
  if (certain_for.count() < 0) return LeaseHealth::lost;
  return certain_for > std::min(ttl, tracked_ttl_max) / 2 ? LeaseHealth::alive : LeaseHealth::jeopardy;
}

}  // namespace conclave::client
