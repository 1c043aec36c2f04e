#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::scheduler::mutants {

/// A report does not compare the assignment: one of an epoch that is over counts.
CONCLAVE_PLANTED_BUG(report_without_epoch);

/// What an agent runs may go on for a TTL after its lease.
CONCLAVE_PLANTED_BUG(outlive_the_lease);

/// An accepted assignment that a new process of the agent knows nothing of is reported lost at once.
CONCLAVE_PLANTED_BUG(orphan_at_once);

/// Work is started before it is known to be accepted.
CONCLAVE_PLANTED_BUG(start_unaccepted);

}  // namespace conclave::scheduler::mutants
