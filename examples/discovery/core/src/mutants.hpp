#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::discovery::mutants {

/// An instance without a record does not count, so a service seems to shrink while a machine is down.
CONCLAVE_PLANTED_BUG(forget_absent_instances);

/// An instance counts as taking traffic although its machine has claimed a drain.
CONCLAVE_PLANTED_BUG(ignore_drain_claims);

}  // namespace conclave::discovery::mutants
