#include "steps.hpp"

#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <set>

#include "commands.hpp"

namespace conclave::locksmith::daemon {
namespace {

/// A monitor's exit code for a planned state: another machine's reboot at the gate, and an operator's maintenance in `health`.
constexpr int exit_planned = 76;
/// A monitor's exit code for an operator's maintenance at the gate.
constexpr int exit_maintenance = 77;

const char* argument_for(StepAction action) {
  switch (action) {
    case StepAction::gate: return "gate";
    case StepAction::drain: return "drain";
    case StepAction::undrain: return "undrain";
    case StepAction::health: return "health";
    case StepAction::check: return "check";
    case StepAction::accept: return "accept";
    case StepAction::serves: return "serves";
  }
  return "";
}

/// Editors and package managers leave such files beside the real ones.
bool is_leftover(const std::string& name) {
  const auto contains = [&](const char* part) { return name.find(part) != std::string::npos; };
  return name.starts_with('.') || name.ends_with('~') || name.ends_with(".bak") || contains(".dpkg-") || contains(".rpm");
}

bool declares(const std::filesystem::path& step, const std::string& word) {
  std::string head(1024, '\0');
  std::ifstream(step).read(head.data(), static_cast<std::streamsize>(head.size()));
  return head.contains("\n# locksmithd: " + word + "\n");
}

std::optional<Obstacle> objection_in(const Ran& ran, std::string detail) {
  if (ran.code == exit_maintenance) return Obstacle{Cause::by_operator, std::move(detail)};
  if (ran.code != EX_TEMPFAIL && ran.code != exit_planned) return std::nullopt;
  return Obstacle{.cause = Cause::service, .detail = std::move(detail), .awaits_reboot = ran.code == exit_planned};
}

}  // namespace

bool is_monitor(const std::filesystem::path& step) { return declares(step, "monitor"); }
bool drains_services(const std::filesystem::path& step) { return declares(step, "services"); }

Result<std::vector<std::filesystem::path>> find_steps(const std::vector<std::string>& directories) {
  std::map<std::string, std::filesystem::path> by_name;
  for (const std::string& directory : directories) {
    std::error_code error;
    std::set<std::filesystem::path> entries;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error))
      entries.insert(entry->path());
    for (const std::filesystem::path& path : entries) by_name[path.filename().string()] = path;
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

Checks check_steps(const std::vector<std::string>& directories, fleet::HealthScope scope, milliseconds timeout,
                   const std::map<std::string, std::string>& variables, const std::stop_token& stop) {
  const auto steps = find_steps(directories);
  if (!steps) return {Check{"the steps", Check::Outcome::failed, steps.error().context}};
  Checks checks;
  for (const std::filesystem::path& step : *steps) {
    Check& check = checks.emplace_back(Check{"step " + step.filename().string()});
    if (scope == fleet::HealthScope::baseline) continue;
    if (scope == fleet::HealthScope::commands || (scope == fleet::HealthScope::monitored && !is_monitor(step))) {
      check.outcome = Check::Outcome::skipped;
      continue;
    }
    const Ran ran = run_explained({step.string(), argument_for(StepAction::health)}, variables, timeout, stop, true);
    check.in_maintenance = ran.code == exit_planned && is_monitor(step);
    if (ran.ok() || check.in_maintenance) continue;
    const bool is_answer = is_monitor(step) && (ran.code == 1 || ran.code == EX_TEMPFAIL);
    check.outcome = is_answer && ran.code == EX_TEMPFAIL ? Check::Outcome::unknown : Check::Outcome::failed;
    check.detail = is_answer && !ran.last_line.empty() ? ran.last_line : "step " + step.filename().string() + " " + ran.detail;
  }
  return checks;
}

fleet::Done run_steps(const std::vector<std::string>& directories, const StepCall& call,
                      const std::map<std::string, std::string>& variables, const std::stop_token& stop) {
  auto steps = find_steps(directories);
  if (!steps) return {false, steps.error().context};
  if (call.only_monitors) std::erase_if(*steps, std::not_fn(is_monitor));
  if (call.for_service) std::erase_if(*steps, std::not_fn(drains_services));
  if (call.action == StepAction::undrain) std::ranges::reverse(*steps);
  const bool is_check = call.action != StepAction::drain && call.action != StepAction::undrain;
  const auto deadline = std::chrono::steady_clock::now() + call.timeout;
  for (const std::filesystem::path& step : *steps) {
    const std::string title = "step " + step.filename().string();
    if (auto obstacle = call.before_each ? call.before_each() : std::nullopt) return {false, obstacle->detail, false, obstacle};
    if (stop.stop_requested()) return {false, title + " was cancelled"};
    const auto left = std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
    const auto on_line = [&](const std::string& line) {
      if (call.on_progress) call.on_progress(line.empty() ? title : title + ": " + line);
    };
    const Ran ran = run_explained({step.string(), argument_for(call.action)}, variables, left, stop, is_check, on_line);
    if (ran.ok()) continue;
    const std::string failure = title + " " + ran.detail;
    const std::string& answer = ran.last_line.empty() ? failure : ran.last_line;
    if (const auto objection = is_monitor(step) ? objection_in(ran, answer) : std::nullopt)
      return {false, answer, false, objection};
    const bool is_answer = (call.action == StepAction::check || call.action == StepAction::serves) && ran.code == 1;
    return {false, is_answer ? answer : failure, !ran.ended && !stop.stop_requested()};
  }
  return {};
}

}  // namespace conclave::locksmith::daemon
