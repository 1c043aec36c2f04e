#pragma once

#include <string>
#include <vector>

#include "conclave/recipes_core/work_queue.hpp"

/// Conditions, writes and pushes that happen together: in an acknowledgement or in a commit, for every kind of client.
namespace conclave::recipes::core {

/// A push as one operation of a transaction. It does nothing if the queue has an item with the id, which `request` must have.
/// Errors: invalid_argument, also for a delay, whose lease would need a write of its own; too_large.
[[nodiscard]] Result<Op> push_op(const QueueKeys& keys, PushRequest request, std::string owner, std::int64_t wall_millis);

/// A transaction that does all of `ops` or nothing. The conditions of a nested transaction become conditions of the whole, unless
/// it is a push, or has writes for the case that they fail.
[[nodiscard]] Txn all_or_nothing(std::vector<Op> ops);

/// A push among the operations of a transaction.
struct PushInTxn {
  std::size_t position = 0;
  std::string item_key;
};
/// Refuses a push that could only fail or be dropped: one whose item another operation pushes too, or acknowledges.
[[nodiscard]] Result<std::vector<PushInTxn>> pushes_in(const Txn& txn);

/// What came of the pushes of a transaction that has succeeded. If `reply` has no results, they are read from the history at its
/// revision, and a failure to do so is an unknown outcome.
Task<Result<Applied>> applied_with(Store& store, std::vector<PushInTxn> pushes, Reply reply, Call call);
/// Stands for the lost reply of a write at `revision`.
[[nodiscard]] inline Reply reply_at(Revision revision) { return {{.revision = revision}, AppliedEarlier{true}}; }

}  // namespace conclave::recipes::core
