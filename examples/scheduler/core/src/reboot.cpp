#include "conclave/scheduler_core/reboot.hpp"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "conclave/base/lenient_json.hpp"

namespace conclave::scheduler {

bool announces_reboot(std::string_view status) {
  const auto json = lenient::object_from(status);
  return json && lenient::get<bool>(*json, "needs_reboot") && lenient::get<std::string>(*json, "strategy") != "off";
}

bool reports_unhealthy(std::string_view status) {
  const auto json = lenient::object_from(status);
  if (!json) return false;
  bool is_healthy = true;
  lenient::read(*json, "healthy", is_healthy);
  return !is_healthy || lenient::get<bool>(*json, "regressed");
}

std::string drain_wait_text(std::vector<std::string> jobs) {
  constexpr std::size_t jobs_listed_max = 10;
  if (jobs.empty()) return {};
  const std::size_t unlisted = jobs.size() - std::min(jobs.size(), jobs_listed_max);
  jobs.resize(jobs.size() - unlisted);
  return "waiting for jobs to end: " + absl::StrJoin(jobs, ", ") +
         (unlisted == 0 ? "" : " and " + std::to_string(unlisted) + " more");
}

StepHealth step_health(const LocalAgent& agent, bool worked_before) {
  if (!worked_before || (!agent.runs && agent.was_stopped)) return {};
  // An agent that has confirmed the end of the drain has run since the boot, and may only be restarting.
  if (!agent.runs) return {agent.is_drained ? StepHealth::fails : StepHealth::undecided, "the scheduler's agent is not running"};
  if (!agent.is_registered) return {StepHealth::undecided, "the scheduler's agent is not registered with the cluster"};
  if (agent.is_drained) return {StepHealth::undecided, "the scheduler's agent is still drained for the reboot"};
  return {};
}

}  // namespace conclave::scheduler
