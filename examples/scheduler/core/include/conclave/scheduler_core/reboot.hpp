#pragma once

#include <string>
#include <string_view>
#include <vector>

/// What the scheduler's agent and locksmithd tell each other about a reboot of their machine.
namespace conclave::scheduler {

/// Whether the text of locksmithd's status file says that locksmithd will reboot the machine. False for any other text.
[[nodiscard]] bool announces_reboot(std::string_view status);

/// Whether it says that the machine fails its health checks, has yet to pass them after a reboot, or has regressed since.
[[nodiscard]] bool reports_unhealthy(std::string_view status);

/// The line that the reboot step prints while it waits for `jobs`. Empty if there are none, and the drain is complete.
[[nodiscard]] std::string drain_wait_text(std::vector<std::string> jobs);

/// The agent of this machine, as the reboot step finds it.
struct LocalAgent {
  bool runs = false;
  bool is_registered = false;  ///< by its last status, which may be that of an earlier process
  bool is_drained = false;     ///< likewise
  bool was_stopped = false;    ///< on purpose, and not for the reboot
  [[nodiscard]] bool works() const { return runs && is_registered; }
};

struct StepHealth {
  static constexpr int passes = 0;
  static constexpr int fails = 1;
  static constexpr int undecided = 75;  ///< locksmithd waits, and counts it as a failure if it lasts
  int code = passes;
  std::string line{};
};
/// The result of the step's `health`. Only an agent that worked before the drain has to work now.
[[nodiscard]] StepHealth step_health(const LocalAgent& agent, bool worked_before);

}  // namespace conclave::scheduler
