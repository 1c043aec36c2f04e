#pragma once

#include <sys/types.h>

#include <vector>

namespace conclave::ctl {

/// The processes that this one started, and what those started, that run and belong to its session or to that of `leader`: daemons
/// begin sessions of their own. None is lost sight of when its parent ends if this process is a subreaper (prctl(2)).
[[nodiscard]] std::vector<pid_t> descendants(pid_t leader);
/// Whether one of these is stopped. Its parent may not show it: who waits for a vfork(2) to end cannot be stopped.
[[nodiscard]] bool is_any_stopped(pid_t leader);

}  // namespace conclave::ctl
