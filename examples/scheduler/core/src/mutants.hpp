#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::scheduler::mutants {

/// A job that runs at most once is started again after a lost run.
CONCLAVE_PLANTED_BUG(repeat_lost_run);

/// Nobody waits for a run that outlives its agent's lease.
CONCLAVE_PLANTED_BUG(replace_outliving_run);

/// The scheduler trusts a clock that was set back, and so repeats runs.
CONCLAVE_PLANTED_BUG(believe_clock_put_back);

/// Replacing a schedule ends its pause.
CONCLAVE_PLANTED_BUG(replace_ends_pause);

/// A new cron line or zone applies from now on, and nothing is said of the old one's open times.
CONCLAVE_PLANTED_BUG(replace_drops_times);

/// Resuming leaves the times of the pause open, so that they are made up.
CONCLAVE_PLANTED_BUG(resume_makes_up_runs);

/// A queued run starts while its schedule is paused.
CONCLAVE_PLANTED_BUG(start_while_paused);

/// A run that was started by hand does not wait for the one before it.
CONCLAVE_PLANTED_BUG(run_beside_another);

/// A time that the overlap policy skips gets no note.
CONCLAVE_PLANTED_BUG(skip_without_note);

/// A leader that lacks a schedule's time zone does not record that.
CONCLAVE_PLANTED_BUG(hide_unknown_zone);

/// Times that were missed for want of a time zone are noted as if no scheduler had run.
CONCLAVE_PLANTED_BUG(blame_absent_scheduler);

/// New jobs go to machines that need a reboot as readily as to others.
CONCLAVE_PLANTED_BUG(ignore_pending_reboot);

/// A scheduled run does not wait for its rebooting machine.
CONCLAVE_PLANTED_BUG(drop_run_of_rebooting);

}  // namespace conclave::scheduler::mutants
