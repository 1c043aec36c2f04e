#pragma once

#include <filesystem>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"

/// Steps are executables that packages install, so that their programs take part in a reboot without any setting. Each gets the
/// action as its argument.
namespace conclave::locksmith::daemon {

enum class StepAction : std::uint8_t { gate, drain, undrain, health };

/// Sorted by name. A directory that does not exist has none. Errors: io_error for a directory that cannot be read, and for a step
/// that is not executable: skipping it would reboot the machine without its drain.
[[nodiscard]] Result<std::vector<std::filesystem::path>> find_steps(const std::vector<std::string>& directories);

/// Runs the steps in order, or in reverse for `undrain`, and stops at the first that fails. Returns why it failed, or an empty
/// string. `timeout` is for all steps together.
[[nodiscard]] std::string run_steps(const std::vector<std::string>& directories, StepAction action,
                                    const std::map<std::string, std::string>& variables, milliseconds timeout,
                                    const std::stop_token& stop);

}  // namespace conclave::locksmith::daemon
