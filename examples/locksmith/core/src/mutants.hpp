#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::locksmith::mutants {

/// One slot more is given than the group has.
CONCLAVE_PLANTED_BUG(one_slot_too_many);

/// The window is not looked at again when the slot is there.
CONCLAVE_PLANTED_BUG(trust_old_window);

/// The slot is given back after the boot without waiting for health.
CONCLAVE_PLANTED_BUG(release_unhealthy);

/// What was going on before a crash is forgotten.
CONCLAVE_PLANTED_BUG(forget_journal);

}  // namespace conclave::locksmith::mutants
