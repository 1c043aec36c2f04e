#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::mvcc::mutants {

/// ExpireLeases removes a lease without a second look at its deadline.
CONCLAVE_PLANTED_BUG(expire_renewed);

/// A lease that is dead at the entry's stamp can be renewed.
CONCLAVE_PLANTED_BUG(renew_dead);

/// A sequence below the session's first outstanding one is executed.
CONCLAVE_PLANTED_BUG(execute_stale);

/// A repeat is executed again although its outcome is remembered.
CONCLAVE_PLANTED_BUG(reexecute_repeat);

/// Of every outcome only the revision is remembered, and whether it succeeded.
CONCLAVE_PLANTED_BUG(forget_outcome);

/// A waiter is told its turn while it is one place too far back.
CONCLAVE_PLANTED_BUG(fire_turn_early);

}  // namespace conclave::mvcc::mutants
