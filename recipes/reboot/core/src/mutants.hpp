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

/// Under traffic, two good health checks suffice.
CONCLAVE_PLANTED_BUG(short_hold_under_traffic);

/// An instance that fails after the slot was released does not count against its machine.
CONCLAVE_PLANTED_BUG(ignore_late_failure);

/// A machine that stops reporting on probation freezes nothing.
CONCLAVE_PLANTED_BUG(ignore_silence);

/// A health command that fails on probation is no regression.
CONCLAVE_PLANTED_BUG(ignore_health_command);

/// Any failing machine passes the freeze that a regression has caused.
CONCLAVE_PLANTED_BUG(exempt_any_failing);

/// A second drain on probation replaces the record of what worked before the first.
CONCLAVE_PLANTED_BUG(forget_first_baseline);

/// One failed run of a check is a regression.
CONCLAVE_PLANTED_BUG(count_each_failure);

/// A job agent refuses jobs although its reboot cannot follow.
CONCLAVE_PLANTED_BUG(keep_refusing_jobs);

/// A drain runs to its end although it cannot lead to a reboot.
CONCLAVE_PLANTED_BUG(finish_hopeless_drain);

/// No machine waits for the trial of the first.
CONCLAVE_PLANTED_BUG(skip_trial);

/// An action that a crash has cut short is called again.
CONCLAVE_PLANTED_BUG(repeat_interrupted_action);

/// The daemon uses a slot that an operator has taken.
CONCLAVE_PLANTED_BUG(use_operators_slot);

}  // namespace conclave::locksmith::mutants
