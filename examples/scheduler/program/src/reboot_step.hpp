#pragma once

#include <string>

namespace conclave::scheduler {

/// Runs one action of locksmithd's reboot step (deploy/10-scheduler) against the agent of this machine, and returns the exit code.
/// It needs no connection to the cluster. `drain` waits without a limit and stops no job; the last line that it has printed names
/// the jobs that it waits for. An unknown action succeeds.
int run_reboot_step(const std::string& action);

}  // namespace conclave::scheduler
