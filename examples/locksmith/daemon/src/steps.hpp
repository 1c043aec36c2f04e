#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/locksmith_fleet/host.hpp"

/// Steps are executables that packages install, so that their programs take part in a reboot without any setting. Each gets the
/// action as its argument.
namespace conclave::locksmith::daemon {

enum class StepAction : std::uint8_t { gate, drain, undrain, health, check, accept, serves };

struct StepCall {
  StepAction action = StepAction::gate;
  milliseconds timeout{};  ///< for all steps together
  /// Only the steps with the line "# locksmithd: monitor". No other step expects to be polled, or to run twice at a time.
  bool only_monitors = false;
  std::function<void(std::string)> on_progress{};  ///< gets the running step's name and its last line
  bool for_service = false;                        ///< only the steps for which drains_services() holds
  /// Asked before each step. An obstacle ends the call.
  std::function<std::optional<Obstacle>()> before_each{};
};

/// Sorted by name. A directory that does not exist has none. Errors: io_error for a directory that cannot be read, and for a step
/// that is not executable: skipping it would reboot the machine without its drain.
[[nodiscard]] Result<std::vector<std::filesystem::path>> find_steps(const std::vector<std::string>& directories);

/// Whether the step has the line "# locksmithd: monitor".
[[nodiscard]] bool is_monitor(const std::filesystem::path& step);
/// Whether it has the line "# locksmithd: services", and so confines itself to LOCKSMITH_SERVICE.
[[nodiscard]] bool drains_services(const std::filesystem::path& step);

/// Asks the steps of `scope` for their `health`, each with its own timeout.
[[nodiscard]] Checks check_steps(const std::vector<std::string>& directories, fleet::HealthScope scope, milliseconds timeout,
                                 const std::map<std::string, std::string>& variables, const std::stop_token& stop);

/// Runs the steps in order, or in reverse for `undrain`, and stops at the first that fails.
[[nodiscard]] fleet::Done run_steps(const std::vector<std::string>& directories, const StepCall& call,
                                    const std::map<std::string, std::string>& variables, const std::stop_token& stop);

}  // namespace conclave::locksmith::daemon
