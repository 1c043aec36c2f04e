#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::doctor::mutants {

/// A recovery looks at the backup only if no member has data.
CONCLAVE_PLANTED_BUG(ignore_backup);

/// A recovery trusts a backup that another cluster has written to.
CONCLAVE_PLANTED_BUG(trust_spoilt_backup);

/// A recovery from the backup asks only the members of its own list.
CONCLAVE_PLANTED_BUG(ask_only_listed);

}  // namespace conclave::doctor::mutants
