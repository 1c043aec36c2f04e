#pragma once

#include <cstdint>

#include "conclave/engine/event.hpp"
#include "conclave/raft/types.hpp"

/// Whether a member's state is one that clients may see (docs/decisions/0231-members-that-lack-their-state.md).
namespace conclave::engine {

enum class Admission : std::uint8_t {
  founding,  ///< an initial member whose state has not gone beyond the cluster's first state
  joining,   ///< its state is older than its data directory: it may lack the users, and replays old writes as if they were new
  admitted,  ///< it has applied the entry that records its data directory
};

/// A request that waits for the admission, as it would wait for a leader. A join usually takes milliseconds, and etcd's clients do
/// not repeat a refused write.
struct HeldRequest {
  Instant deadline;
  ClientAsked request;
};
inline constexpr std::size_t held_requests_max = 4096;

/// Judges by the membership as of the applied index, so the result also holds after a restart.
[[nodiscard]] Admission admission_in(const raft::Membership& applied, MemberId self, Incarnation incarnation);

}  // namespace conclave::engine
