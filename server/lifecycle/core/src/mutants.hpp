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

}  // namespace conclave::lifecycle::mutants
