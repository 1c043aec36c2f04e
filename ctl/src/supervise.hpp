#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "child.hpp"
#include "events.hpp"

namespace conclave::ctl {

/// What a command runs under, and until when it may.
struct Leash {
  std::string name;
  /// For how long that is certainly held; zero once it is lost. Events are woken when it falls to zero.
  std::function<std::chrono::milliseconds()> certain_for;
  std::chrono::milliseconds grace{0};  ///< between SIGTERM and SIGKILL
};
struct Ended {
  int code = 0;
  bool lost = false;      ///< it was ended because what it ran under was lost or about to be
  int asked = 0;          ///< the signal that asked to end meanwhile, if one did
  bool could_run = true;  ///< Child::could_run
};
/// Waits until the command has ended and passes signals on. With a leash it waits for all that the command started, too; when
/// nothing is heard from the servers these get SIGTERM a grace before the deadline and SIGKILL at the deadline, before another can
/// hold what they ran under. When that is lost all at once, SIGTERM at once and SIGKILL after the grace. Who stops one of the two,
/// this program or the command, stops both; if what it ran under is lost when they go on, the command is killed.
[[nodiscard]] Ended supervise(const Events& events, Child& child, const std::optional<Leash>& leash);

}  // namespace conclave::ctl
