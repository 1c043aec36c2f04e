#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::engine::mutants {

CONCLAVE_PLANTED_BUG(stamp_across_pause);

CONCLAVE_PLANTED_BUG(lose_event_at_compaction);

/// A voter loses its place as soon as it is silent.
CONCLAVE_PLANTED_BUG(replace_the_slow);

/// Voters lose their places although the network took several at once.
CONCLAVE_PLANTED_BUG(replace_across_partition);

/// A spare takes a voter's place although it does not answer.
CONCLAVE_PLANTED_BUG(promote_absent);

/// A member moves to the address of another.
CONCLAVE_PLANTED_BUG(share_address);

/// Newer rules come into force although a member has not said that it knows them.
CONCLAVE_PLANTED_BUG(raise_unheard);

/// Spares are chosen, and voters left where they are, without regard to zones.
CONCLAVE_PLANTED_BUG(ignore_zones);

/// A read replica counts as a spare.
CONCLAVE_PLANTED_BUG(promote_replica);

/// An undeclared voter is removed although the remaining voters that respond are no majority.
CONCLAVE_PLANTED_BUG(remove_before_quorum);

/// A new leader changes the voters before it knows which of them respond.
CONCLAVE_PLANTED_BUG(presume_alive);

/// The voters are changed on the strength of answers from before the request.
CONCLAVE_PLANTED_BUG(skip_roll_call);

/// A member refuses a peer as soon as the removal of that peer is in its log.
CONCLAVE_PLANTED_BUG(unlink_before_commit);

/// Cluster time goes on while nothing commits.
CONCLAVE_PLANTED_BUG(age_during_stall);

/// The age of a lease is counted up to the last applied entry, although later stamps may still commit.
CONCLAVE_PLANTED_BUG(age_by_applied_stamp);

/// All commands wait in the order of their arrival.
CONCLAVE_PLANTED_BUG(share_one_queue);

}  // namespace conclave::engine::mutants
