#pragma once

#include <string>
#include <vector>

namespace conclave::scheduler {

/// The keeper of one run: a small process between agent and command, so that neither the death of the agent nor its standstill
/// changes what becomes of the run. It starts the command in a session of its own with the limits of its spec, keeps its output
/// (run_output.hpp) and its end, and kills it, with everything it left behind,
/// - at the time in the fence file, plus outlive_of() its spec, at once;
/// - when it uses more memory than its spec says, at once, if no control group sees to that;
/// - after the spec's timeout, or when it gets SIGTERM itself: asks the command first with SIGTERM, and kills it when the spec's
/// grace is over. What ends after it was asked has not succeeded, whatever it says. What came of it stands in the run's directory
/// when the keeper ends. Dies the keeper, the kernel kills the command.
///
/// `words`: the run's directory, the fence file, and how much of the output to keep, in bytes. The exit code of the process.
int keep(const std::vector<std::string>& words);

}  // namespace conclave::scheduler
