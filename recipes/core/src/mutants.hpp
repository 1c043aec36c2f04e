#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::recipes::core::mutants {

/// What is held counts as held for half a TTL after its local deadline.
CONCLAVE_PLANTED_BUG(trust_lease_too_long);

/// A place whose taking was not answered is left to itself.
CONCLAVE_PLANTED_BUG(leave_place_behind);

/// A semaphore's waiter that is told its turn goes by the slots that it saw when it began to wait.
CONCLAVE_PLANTED_BUG(ignore_fewer_slots);

/// An attempt of a served request that has timed out deletes the place, although another attempt may have reported it as held.
CONCLAVE_PLANTED_BUG(withdraw_held_place);

/// A reboot slot is taken although the budget may have become smaller since it was looked at.
CONCLAVE_PLANTED_BUG(give_slot_unseen);

/// What is held is lost only when the servers give it to another, whatever lock delay was asked for.
CONCLAVE_PLANTED_BUG(ignore_lock_delay);

/// Who waits to enter a double barrier counts those who left again.
CONCLAVE_PLANTED_BUG(count_who_left);

/// An addition goes by the number that it saw, also if somebody added meanwhile.
CONCLAVE_PLANTED_BUG(add_unseen);

/// A registration that lost its lease does not come back.
CONCLAVE_PLANTED_BUG(stay_away);

/// A claim that no program saw counts as an attempt.
CONCLAVE_PLANTED_BUG(count_unseen_attempt);

/// A batch is claimed without checking that its items are still ready.
CONCLAVE_PLANTED_BUG(claim_batch_unseen);

/// The work of a leader loop goes on after the leadership was lost.
CONCLAVE_PLANTED_BUG(lead_after_loss);

/// A part that was free in the view is claimed without checking that it still is.
CONCLAVE_PLANTED_BUG(claim_owned_part);

/// Several locks count as held once the first one is.
CONCLAVE_PLANTED_BUG(await_first_lock_only);

/// A waiter that is marked as waiting takes its turn without removing the mark.
CONCLAVE_PLANTED_BUG(hold_unconfirmed);

/// An update checks only the first of the keys that it read.
CONCLAVE_PLANTED_BUG(compare_first_key_only);

}  // namespace conclave::recipes::core::mutants
