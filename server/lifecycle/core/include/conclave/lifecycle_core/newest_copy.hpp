#pragma once

#include <span>
#include <string>
#include <vector>

#include "conclave/base/relation.hpp"
#include "conclave/base/state_copy.hpp"
#include "conclave/lifecycle_core/start_plan.hpp"

/// Decides which copy of the state is the newest, for recoveries, restores and rejoins. Pure.
/// docs/decisions/0230-one-judge-of-copies.md gives the reasons.
namespace conclave::lifecycle {

/// The functions of base/relation.hpp, for copies.
[[nodiscard]] Relation relate(const StateCopy& one, const StateCopy& other);
[[nodiscard]] Claim claim_of(const StateCopy& one, const StateCopy& other);
[[nodiscard]] bool is_child_of(const StateCopy& child, const StateCopy& parent);
[[nodiscard]] bool is_same_history(const StateCopy& one, const StateCopy& other);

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

/// Such as "n2 (revision 57, 2026-03-01T12:30:05Z)".
[[nodiscard]] std::string describe(const StateCopy& copy);
/// Its first part: "n2", or "the backup /mnt/b".
[[nodiscard]] std::string name_of(const StateCopy& copy);

/// Such as "the writes after revision 5 of n2 (revision 57), 52 in all".
[[nodiscard]] std::string describe_loss(const StateCopy& chosen, const StateCopy& other);

/// The copy in the peer's data directory, even one without entries; null: it reports none.
[[nodiscard]] const StateCopy* data_in(const PeerAnswer& answer);
/// The copies that the members report.
[[nodiscard]] std::vector<StateCopy> copies_in(std::span<const PeerAnswer> answers);

}  // namespace conclave::lifecycle
