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

/// A machine with a voter does not look at the slots of other such machines.
CONCLAVE_PLANTED_BUG(ignore_other_voters);

/// The slot is released although the machine's member has not caught up.
CONCLAVE_PLANTED_BUG(release_before_catch_up);

}  // namespace conclave::locksmith::mutants
