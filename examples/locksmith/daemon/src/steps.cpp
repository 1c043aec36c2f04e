#include "steps.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "commands.hpp"

namespace conclave::locksmith::daemon {
namespace {

const char* argument_for(StepAction action) {
  switch (action) {
    case StepAction::gate: return "gate";
    case StepAction::drain: return "drain";
    case StepAction::undrain: return "undrain";
    case StepAction::health: return "health";
  }
  return "";
}

/// Editors and package managers leave such files beside the real ones.
bool is_leftover(const std::string& name) {
  const auto contains = [&](const char* part) { return name.find(part) != std::string::npos; };
  return name.starts_with('.') || name.ends_with('~') || name.ends_with(".bak") || contains(".dpkg-") || contains(".rpm");
}

}  // namespace

Result<std::vector<std::filesystem::path>> find_steps(const std::vector<std::string>& directories) {
  std::map<std::string, std::filesystem::path> by_name;
  for (const std::string& directory : directories) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error))
      by_name[entry->path().filename().string()] = entry->path();
    if (error && error != std::errc::no_such_file_or_directory)
      return fail(Errc::io_error, "cannot read " + directory + ": " + error.message());
  }
  std::vector<std::filesystem::path> steps;
  for (const auto& [name, path] : by_name) {
    std::error_code error;
    if (is_leftover(name) || std::filesystem::canonical(path, error) == "/dev/null") continue;
    if (!std::filesystem::is_regular_file(path, error) || access(path.c_str(), X_OK) != 0)
      return fail(Errc::io_error, "step " + path.string() + " is not an executable file; run chmod +x on it, or remove it");
    steps.push_back(path);
  }
  return steps;
}

std::string run_steps(const std::vector<std::string>& directories, StepAction action,
                      const std::map<std::string, std::string>& variables, milliseconds timeout, const std::stop_token& stop) {
  auto steps = find_steps(directories);
  if (!steps) return steps.error().context;
  if (action == StepAction::undrain) std::ranges::reverse(*steps);
  const bool is_check = action == StepAction::gate || action == StepAction::health;
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (const std::filesystem::path& step : *steps) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
    const Ran ran = run_explained({step.string(), argument_for(action)}, variables, left, stop, is_check);
    if (!ran.ok()) return "step " + step.filename().string() + " " + ran.detail;
  }
  return {};
}

}  // namespace conclave::locksmith::daemon
