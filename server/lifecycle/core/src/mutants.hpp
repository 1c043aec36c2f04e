#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::lifecycle::mutants {

/// A majority of empty members founds a cluster although others have not answered.
CONCLAVE_PLANTED_BUG(found_on_silence);

/// Members leave their cluster for any that was restored from it.
CONCLAVE_PLANTED_BUG(yield_to_any_restore);

/// A recovery looks at the backup only if no member has data.
CONCLAVE_PLANTED_BUG(ignore_backup);

/// A recovery trusts a backup that another cluster has written to.
CONCLAVE_PLANTED_BUG(trust_spoilt_backup);

/// The longer log counts as the newer one.
CONCLAVE_PLANTED_BUG(compare_index_alone);

/// A member that answers counts as sound, whatever its disk does.
CONCLAVE_PLANTED_BUG(trust_dead_disk);

/// A member sets its data aside for a recovered cluster that lacks some of its writes.
CONCLAVE_PLANTED_BUG(yield_later_writes);

/// A restart makes a member forget that its timeline was replaced.
CONCLAVE_PLANTED_BUG(forget_successor);

/// A recovered successor counts only while it leads.
CONCLAVE_PLANTED_BUG(heed_only_leaders);

/// Every recovery adds the same margin to the revision of its source.
CONCLAVE_PLANTED_BUG(fixed_revision_margin);

/// A recovery from the backup asks only the members of its own list.
CONCLAVE_PLANTED_BUG(ask_only_listed);

/// Only a member with --members looks for a successor.
CONCLAVE_PLANTED_BUG(check_only_with_members);

/// What a peer has only read in the backup counts as proof of a successor.
CONCLAVE_PLANTED_BUG(trust_unconfirmed_successor);

/// A restored cluster does not continue the backup.
CONCLAVE_PLANTED_BUG(continue_only_recovered);

}  // namespace conclave::lifecycle::mutants
