#include "conclave/discovery_core/instance_health.hpp"

#include <algorithm>

namespace conclave::discovery {
namespace {

constexpr Duration refresh_pause_min = seconds(5);
constexpr Duration refresh_pause_max = seconds(60);

}  // namespace

void InstanceHealth::set_checks(const std::vector<Thresholds>& checks) {
  states_.clear();
  for (const Thresholds& thresholds : checks) states_.emplace_back(thresholds);
  failures_.assign(checks.size(), "");
  refresh_pause_ = {};
  refresh_at_ = {};
  if (checks.empty()) report_healthy();
}

void InstanceHealth::forget_results() {
  report_ = {.last_failure = report_.last_failure};
  std::vector<Thresholds> checks;
  checks.reserve(states_.size());
  for (const CheckState& state : states_) checks.push_back(state.thresholds());
  set_checks(checks);
}

void InstanceHealth::note(std::size_t number, const std::string& failure, Instant now, const std::string& time) {
  states_[number].note(failure.empty());
  if (!failure.empty() || states_[number].health() != Health::failing) failures_[number] = failure;
  const std::optional<bool> healthy = verdict(states_);
  if (healthy == true) return report_healthy();
  // Thresholds protect an instance that has traffic. One that has none is reported with its first failure.
  if (failure.empty() || (!healthy && report_.is_healthy == true)) return;

  const std::string failing = current_failures();
  const bool is_new = report_.is_healthy != false;
  if (!is_new && (failing.empty() || failing == report_.failing || now < refresh_at_)) return;
  if (!report_.is_healthy) report_.never_passed = time;
  report_.is_healthy = false;
  report_.failing = failing;
  report_.last_failure = time + " " + failing;
  refresh_pause_ = is_new ? refresh_pause_min : std::clamp(2 * refresh_pause_, refresh_pause_min, refresh_pause_max);
  refresh_at_ = now + refresh_pause_;
}

bool InstanceHealth::has_passed() const {
  return verdict(states_) == true && std::ranges::all_of(failures_, [](const std::string& failure) { return failure.empty(); });
}

void InstanceHealth::report_healthy() {
  report_.is_healthy = true;
  report_.failing.clear();
  report_.never_passed.clear();
}

std::string InstanceHealth::current_failures() const {
  std::string all;
  for (std::size_t number = 0; number < states_.size(); ++number)
    if (states_[number].health() != Health::passing && !failures_[number].empty())
      all += (all.empty() ? "" : "; ") + failures_[number];
  return all;
}

}  // namespace conclave::discovery
