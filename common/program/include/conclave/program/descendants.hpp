#pragma once

#include <sys/types.h>

#include <vector>

/// The processes that a command has started, from /proc. A process that runs a command sees all of them only as a subreaper
/// (PR_SET_CHILD_SUBREAPER in prctl(2)), because orphans otherwise pass to init.
namespace conclave::program {

struct Descendant {
  ::pid_t pid = 0;
  bool is_stopped = false;
};

/// The sessions to look at; empty: all. A process of another session, which is a daemon, is left out with its descendants.
using Sessions = std::vector<::pid_t>;

/// Includes children that have exited and were not yet collected.
[[nodiscard]] std::vector<::pid_t> children_of(::pid_t parent);

/// Leaves out processes that have exited.
[[nodiscard]] std::vector<Descendant> descendants_of(::pid_t ancestor, const Sessions& sessions = {});

/// Sends SIGKILL until none is left, and collects none. It gives up after some seconds, because a process of another user cannot be
/// killed.
void kill_descendants(::pid_t ancestor, const Sessions& sessions = {});

}  // namespace conclave::program
