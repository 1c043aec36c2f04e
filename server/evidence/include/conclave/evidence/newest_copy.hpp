#pragma once

#include <span>

#include "conclave/base/state_copy.hpp"

/// Decides which copy of the state is the newest, for recoveries, restores and rejoins.
/// docs/decisions/0230-one-judge-of-copies.md gives the reasons.
namespace conclave::evidence {

/// Whether `copy` is a recovery in the place of `other`, or has the timeline of `other` and knows that it was replaced.
[[nodiscard]] bool shows_replaced(const StateCopy& copy, const StateCopy& other);
/// The highest revision that `copy` knows to have been in use.
[[nodiscard]] Revision highest_revision(const StateCopy& copy);

/// The copy to go on with; null: there is none. Within a history that is the newest log. Among histories it is the one that has
/// taken the place of the others, else the one that serves, else one that a member has or the backup leads to, else the one written
/// to last. The order of `copies` does not matter.
[[nodiscard]] const StateCopy* newest_copy(std::span<const StateCopy> copies);

/// Whether `other` may hold an acknowledged write that `chosen` lacks.
[[nodiscard]] bool lacks_writes_of(const StateCopy& chosen, const StateCopy& other);

}  // namespace conclave::evidence
