#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/scheduler_core/cron.hpp"

namespace conclave::test_zones {

/// Zones as they are in 2026, the year that begins at year_begin.
struct Zone {
  std::string name;
  struct Change {
    std::int64_t at;  ///< UTC
    std::int64_t offset;
  };
  std::int64_t offset;  ///< at the beginning of the year
  std::vector<Change> changes;

  [[nodiscard]] std::int64_t offset_at(std::int64_t utc) const {
    std::int64_t now = offset;
    for (const Change& change : changes)
      if (utc >= change.at) now = change.offset;
    return now;
  }
  [[nodiscard]] scheduler::OffsetAt function() const {
    return [zone = *this](std::int64_t utc) { return zone.offset_at(utc); };
  }
};

inline constexpr std::int64_t year_begin = 1'767'225'600;  // 2026-01-01T00:00:00Z
inline constexpr std::int64_t year_seconds = std::int64_t{365} * 86'400;

/// UTC, in 2026.
constexpr std::int64_t utc_of(unsigned month, unsigned day, int hour, int minute = 0) {
  const std::chrono::sys_days date{std::chrono::year(2026) / std::chrono::month(month) / std::chrono::day(day)};
  return std::int64_t{date.time_since_epoch().count()} * 86'400 + hour * 3600 + minute * 60;
}

inline std::vector<Zone> zones() {
  return {{"Europe/Berlin", 3600, {{utc_of(3, 29, 1), 7200}, {utc_of(10, 25, 1), 3600}}},
          {"America/New_York", -5 * 3600, {{utc_of(3, 8, 7), -4 * 3600}, {utc_of(11, 1, 6), -5 * 3600}}},
          // Half an hour, and the other way round.
          {"Australia/Lord_Howe", 11 * 3600, {{utc_of(4, 4, 15), 37'800}, {utc_of(10, 3, 15, 30), 11 * 3600}}}};
}

}  // namespace conclave::test_zones
