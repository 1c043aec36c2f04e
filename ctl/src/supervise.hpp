#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "child.hpp"
#include "events.hpp"

namespace conclave::ctl {

/// The lock, slot or claim that a command runs under, which limits how long the command may run.
struct HeldLock {
  std::string name;
  /// The time for which the lock is certainly held; zero once it is lost. Events must be woken when it drops to zero.
  std::function<std::chrono::milliseconds()> certain_for;
  std::chrono::milliseconds grace{0};  ///< between SIGTERM and SIGKILL
};
struct Ended {
  int code = 0;
  bool lost = false;      ///< the command was terminated because the lock was lost or about to be
  int asked = 0;          ///< the termination signal that this process received meanwhile, or zero
  bool could_run = true;  ///< Child::could_run
};
/// Waits for the command to exit and forwards signals to it. With a `lock` it also waits for the command's descendants. If the
/// lease cannot be renewed, they all get SIGTERM a grace period before its deadline and SIGKILL at the deadline, before another
/// client can acquire the lock. If the lock is lost without warning, they get SIGTERM at once and SIGKILL after the grace period.
/// Stopping either this process or the command stops both; if the lock is lost by the time they continue, the command is killed.
[[nodiscard]] Ended supervise(const Events& events, Child& child, const std::optional<HeldLock>& lock);

}  // namespace conclave::ctl
