#include "scheduler/timetables.hpp"

#include <algorithm>
#include <chrono>

#include "core/trace.hpp"

namespace conclave::sim {
namespace {

/// Every due time and every change of a clock is at a quarter of an hour.
constexpr std::int64_t quarter_seconds = 900;

struct ClockRule {
  std::vector<int> hours;
  int minute = 0;
  std::vector<unsigned> months{};  ///< none: all
  bool follows_clock = false;      ///< its hours begin with "*"

  [[nodiscard]] bool matches(std::int64_t local) const {
    const std::chrono::sys_seconds time{std::chrono::seconds(local)};
    const auto day = std::chrono::floor<std::chrono::days>(time);
    const auto of_day = static_cast<int>((time - day).count());
    const auto month = static_cast<unsigned>(std::chrono::year_month_day(day).month());
    const auto has = [](const auto& all, auto one) { return std::find(all.begin(), all.end(), one) != all.end(); };
    return of_day / 60 % 60 == minute && has(hours, of_day / 3600) && (months.empty() || has(months, month));
  }
};

/// Looks at the local time of every quarter of an hour. Unless the rule follows the clock, a skipped time is due when the clock
/// jumps, and a repeated time is due only once.
PlainTimetable timetable_of(std::string name, std::string cron, const test_zones::Zone& zone, const ClockRule& rule) {
  PlainTimetable timetable{std::move(name), std::move(cron), zone, {}};
  const std::int64_t from = test_zones::year_begin;
  std::int64_t latest = from + zone.offset_at(from);
  for (std::int64_t now = from + quarter_seconds; now <= from + 2 * test_zones::year_seconds; now += quarter_seconds) {
    const std::int64_t shown = now + zone.offset_at(now);
    bool is_due = rule.follows_clock && rule.matches(shown);
    for (; latest < shown; latest += quarter_seconds)
      is_due = is_due || (!rule.follows_clock && rule.matches(latest + quarter_seconds));
    if (is_due) timetable.times_ms.push_back(now * 1000);
  }
  return timetable;
}

}  // namespace

std::vector<std::int64_t> PlainTimetable::between(std::int64_t after_ms, std::int64_t until_ms) const {
  const auto first = std::upper_bound(times_ms.begin(), times_ms.end(), after_ms);
  return {first, std::upper_bound(first, times_ms.end(), until_ms)};
}

const std::vector<PlainTimetable>& plain_timetables() {
  static const auto zones = test_zones::zones();
  static const std::vector<int> even{0, 2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22};
  static const std::vector<PlainTimetable> all{timetable_of("berlin", "30 2 * * *", zones[0], {{2}, 30}),
                                               timetable_of("york", "15 1,2 * * *", zones[1], {{1, 2}, 15}),
                                               timetable_of("howe", "45 1 * * *", zones[2], {{1}, 45}),
                                               timetable_of("lord", "15 2 * * *", zones[2], {{2}, 15}),
                                               timetable_of("clock", "45 */2 * 3,10 *", zones[0], {even, 45, {3, 10}, true}),
                                               timetable_of("lazy", "0 12 * * *", zones[1], {{12}, 0}),
                                               timetable_of("shift", "30 2 * * *", zones[1], {{2}, 30})};
  return all;
}

const PlainTimetable& plain_timetable(const std::string& cron, const std::string& zone) {
  const auto& all = plain_timetables();
  const auto found =
      std::ranges::find_if(all, [&](const PlainTimetable& one) { return one.cron == cron && one.zone.name == zone; });
  require(found != all.end(), [&] { return "a schedule is due at '" + cron + "' in " + zone + ", which nobody asked for"; });
  return *found;
}

}  // namespace conclave::sim
