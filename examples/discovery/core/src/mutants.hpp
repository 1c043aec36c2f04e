#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::discovery::mutants {

/// An instance without a record does not count, so a service seems to shrink while a machine is down.
CONCLAVE_PLANTED_BUG(forget_absent_instances);

/// An instance counts as taking traffic although its machine has claimed a drain.
CONCLAVE_PLANTED_BUG(ignore_drain_claims);

/// An instance whose file is gone after the reboot counts as removed on purpose.
CONCLAVE_PLANTED_BUG(ignore_vanished_instance);

/// Each role is judged alone, so a primary that returns as a replica counts as broken.
CONCLAVE_PLANTED_BUG(role_change_regresses);

}  // namespace conclave::discovery::mutants
