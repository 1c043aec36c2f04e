#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::evidence::mutants {

/// Members leave their cluster for any that was restored from it.
CONCLAVE_PLANTED_BUG(yield_to_any_restore);

/// The longer log counts as the newer one.
CONCLAVE_PLANTED_BUG(compare_index_alone);

/// A member that answers counts as sound, whatever its disk does.
CONCLAVE_PLANTED_BUG(trust_dead_disk);

/// A member sets its data aside for a recovered cluster that lacks some of its writes.
CONCLAVE_PLANTED_BUG(yield_later_writes);

/// A recovered successor counts only while it leads.
CONCLAVE_PLANTED_BUG(heed_only_leaders);

/// Every recovery adds the same margin to the revision of its source.
CONCLAVE_PLANTED_BUG(fixed_revision_margin);

/// What a peer has only read in the backup counts as proof of a successor.
CONCLAVE_PLANTED_BUG(trust_unconfirmed_successor);

/// A restored cluster does not continue the backup.
CONCLAVE_PLANTED_BUG(continue_only_recovered);

}  // namespace conclave::evidence::mutants
