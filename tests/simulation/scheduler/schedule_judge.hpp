#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "../examples/scheduler/core/zones.hpp"
#include "conclave/scheduler_core/keys.hpp"
#include "conclave/scheduler_core/schedule.hpp"
#include "conclave/test/watch_checker.hpp"

namespace conclave::sim {

/// A schedule, and in plain words when it runs.
struct PlainSchedule {
  std::string name;
  std::string cron;
  test_zones::Zone zone;
  std::vector<int> hours;
  int minute = 0;
  std::vector<unsigned> months{};  ///< none: all
  bool by_the_clock = false;       ///< its hours are "*/2": when clocks change, it goes by what they show
  bool is_complete = true;         ///< each of its times has a run; else it may leave some out
};
[[nodiscard]] const std::vector<PlainSchedule>& plain_schedules();

/// The times after `from` until `until`, in seconds since 1970, found by looking at the clock on the wall each minute: a time that
/// the clock jumps over has come when it jumps, and one that it shows again has been.
[[nodiscard]] std::set<std::int64_t> plain_times(const PlainSchedule& schedule, std::int64_t from, std::int64_t until);

/// Sees each submission in the store and holds it against the plain times. Functions throw Violation.
class ScheduleJudge {
 public:
  ScheduleJudge(scheduler::Keys keys, std::int64_t from, std::int64_t until);

  /// No clock has shown more than `latest` so far, in seconds since 1970.
  void advance(const std::vector<test::WatchedBatch>& batches, std::int64_t latest);
  /// Times up to `now` whose runs have not been started and must be; and one of them.
  [[nodiscard]] std::uint64_t missing(std::int64_t now) const;
  [[nodiscard]] std::string first_missing(std::int64_t now) const;
  [[nodiscard]] bool is_idle() const { return open_.empty(); }
  [[nodiscard]] std::uint64_t runs() const { return started_.size(); }

 private:
  void submitted(const std::string& run, std::int64_t latest);

  scheduler::Keys keys_;
  std::map<std::string, std::pair<std::int64_t, bool>> times_;  ///< of each run's name; and whether it must take place
  std::multimap<std::int64_t, std::string> waited_for_;         ///< those that must and have not been
  std::set<std::string> started_;
  std::set<std::string> open_;  ///< jobs that are not final
  std::size_t seen_ = 0;        ///< batches
};

}  // namespace conclave::sim
