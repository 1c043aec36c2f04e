#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/discovery_core/check_state.hpp"

namespace conclave::discovery {

/// What an agent publishes about the checks of an instance.
struct HealthReport {
  std::optional<bool> is_healthy{};  ///< nothing until the checks have a result
  std::string failing{};             ///< the checks that fail, with their errors; empty unless the instance is unhealthy
  std::string last_failure{};        ///< a time and `failing` as it was then
  std::string never_passed{};        ///< the time of the first failure, while the instance has never been healthy
  bool operator==(const HealthReport&) const = default;
};

/// Combines the results of an instance's checks into its report. Each change of the report costs a write, so a change of the
/// errors alone is reported after a pause, which doubles from 5 s to a minute.
class InstanceHealth {
 public:
  /// `inherited` is what an earlier agent published. It stands until the checks contradict it.
  explicit InstanceHealth(HealthReport inherited = {}) : report_(std::move(inherited)) {}

  /// Starts over with these checks. The report stands until they contradict it; without any the instance is healthy.
  void set_checks(const std::vector<Thresholds>& checks);
  /// For the end of a drain, during which the service may have been restarted: the instance starts over as after a boot, and has no
  /// health until its checks have new results. The caller must drop the results of runs that began earlier.
  void forget_results();
  /// Records a result of check `number`: its error, or an empty string. `time` is `now` as the report shows it.
  void note(std::size_t number, const std::string& failure, Instant now, const std::string& time);

  [[nodiscard]] const HealthReport& report() const { return report_; }
  /// Whether the checks of set_checks() pass, and passed their latest run, whatever was inherited.
  [[nodiscard]] bool has_passed() const;
  [[nodiscard]] bool was_ever_healthy() const { return report_.is_healthy.has_value() && report_.never_passed.empty(); }

 private:
  void report_healthy();
  [[nodiscard]] std::string current_failures() const;

  HealthReport report_;
  std::vector<CheckState> states_;
  std::vector<std::string> failures_;  ///< the latest error of each check
  Duration refresh_pause_{};
  Instant refresh_at_{};
};

}  // namespace conclave::discovery
