#pragma once

#include <string>

#include "conclave/locksmith_fleet/group.hpp"

/// Waiting in a group's queue at a cost that does not depend on its length (decision 0311). Only the head reads the whole group.
/// It wakes the waiter whose turn is next, and every other one watches a waiter that came before it.
/// None of this grants a slot: judge() does, from a whole view.
namespace conclave::locksmith::fleet {

/// The prefix of a new waiter's key. The keys sort by descending priority.
[[nodiscard]] std::string queue_prefix(const Group& group, std::int64_t priority);
/// Whether this waiter is the first of those with a queue_prefix(). Other programs in the queue read the group themselves.
[[nodiscard]] bool is_head(const Group& group, const GroupView& view, const std::string& key);
/// Removes the entry that an earlier daemon of this machine has left in the queue. It would hold up all behind it until its lease
/// ends.
[[nodiscard]] Task<Result<bool>> replace_earlier_entry(Group group, PlacePtr place, std::string machine, Call call);
/// Waits until the waiter has a reason to read the whole group: it is the head, the head has named it, or its machine has a slot.
[[nodiscard]] Task<Result<bool>> await_head(Group group, PlacePtr place, Claim claim, OnWait on_wait, Call call);
/// Brings the stored FreezeNotice up to date, if this waiter is the head. Returns the one that is stored, as far as it knows.
[[nodiscard]] Task<Result<FreezeNotice>> publish_notice(Group group, PlacePtr place, GroupView view, Call call);
/// Waits until the waiter's verdict or the FreezeNotice may differ from those of `view`.
[[nodiscard]] Task<Result<bool>> await_change(Group group, PlacePtr place, std::string machine, GroupView view, Call call);

}  // namespace conclave::locksmith::fleet
