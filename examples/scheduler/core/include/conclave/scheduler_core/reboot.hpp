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

}  // namespace conclave::scheduler
