#include "actions.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "commands.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/posix/read_file.hpp"
#include "steps.hpp"

namespace conclave::locksmith::daemon {
namespace {

std::filesystem::path path_of(const Options& options, const Action& action) {
  CONCLAVE_ASSERT(check_action_name(action.name).has_value());
  return std::filesystem::path(options.actions_directory) / action.name;
}

}  // namespace

fleet::Done check_action(const Options& options, const Action& action, const std::map<std::string, std::string>& variables,
                         const std::stop_token& stop) {
  const std::filesystem::path path = path_of(options, action);
  std::error_code error;
  if (!std::filesystem::exists(path, error)) return {false, "there is no action " + path.string()};
  if (!std::filesystem::is_regular_file(path, error) || access(path.c_str(), X_OK) != 0)
    return {false, "the action " + path.string() + " is not an executable file; run chmod +x on it"};
  // The kernel would look for an interpreter whose name ends with that character, and report only "No such file".
  const std::string head = posix::read_file(path, 256).bytes;
  if (head.starts_with("#!") && head.substr(0, head.find('\n')).ends_with('\r'))
    return {false, "the action " + path.string() + " has Windows line ends; convert it with dos2unix"};
  if (action.service.empty()) return {};
  const auto steps = find_steps(options.step_directories);
  if (!steps) return {false, steps.error().context};
  if (std::ranges::none_of(*steps, drains_services))
    return {false, "no step can drain a single service here; install or upgrade conclave-discovery, or leave out --service"};
  return run_steps(options.step_directories, {.action = StepAction::serves, .timeout = options.health_timeout, .for_service = true},
                   variables, stop);
}

fleet::Done run_action(const Options& options, const Action& action, const std::map<std::string, std::string>& variables,
                       const std::stop_token& stop, const std::function<void(std::string)>& on_line) {
  std::vector<std::string> command{path_of(options, action).string(), action.reverts ? "revert" : "apply"};
  if (!action.argument.empty()) command.push_back(action.argument);
  const std::filesystem::path log = std::filesystem::path(options.state_directory) / "action.log";
  if (std::error_code ignored; !action.reverts) std::filesystem::remove(log, ignored);
  const Ran ran = run_logged(std::move(command), variables, options.hook_timeout, stop, log,
                             [&](const std::string& line) { on_line(title_of(action) + (line.empty() ? "" : ": " + line)); });
  return {ran.ok(), ran.detail};
}

}  // namespace conclave::locksmith::daemon
