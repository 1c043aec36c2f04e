#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "../examples/scheduler/core/zones.hpp"

namespace conclave::sim {

/// A cron line in a zone, with its due times found independently of the cron parser.
struct PlainTimetable {
  std::string name;  ///< of the schedule that begins with it
  std::string cron;
  test_zones::Zone zone;
  std::vector<std::int64_t> times_ms;  ///< ascending, from the beginning of the test zones' year until two years later

  /// The due times after `after_ms`, up to and including `until_ms`.
  [[nodiscard]] std::vector<std::int64_t> between(std::int64_t after_ms, std::int64_t until_ms) const;
};

[[nodiscard]] const std::vector<PlainTimetable>& plain_timetables();
/// Throws Violation if there is none.
[[nodiscard]] const PlainTimetable& plain_timetable(const std::string& cron, const std::string& zone);

}  // namespace conclave::sim
