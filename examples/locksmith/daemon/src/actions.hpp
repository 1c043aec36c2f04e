#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>

#include "conclave/locksmith_fleet/host.hpp"
#include "options.hpp"

/// Actions are the executables in the setting `actions-dir`. Both calls block.
namespace conclave::locksmith::daemon {

/// As fleet::Host::check_action().
[[nodiscard]] fleet::Done check_action(const Options& options, const Action& action,
                                       const std::map<std::string, std::string>& variables, const std::stop_token& stop);
/// Calls it with `apply` or `revert`, and its argument. `on_line` is told its last line of output while it runs.
[[nodiscard]] fleet::Done run_action(const Options& options, const Action& action,
                                     const std::map<std::string, std::string>& variables, const std::stop_token& stop,
                                     const std::function<void(std::string)>& on_line);

}  // namespace conclave::locksmith::daemon
