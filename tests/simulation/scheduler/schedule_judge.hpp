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

/// A schedule, with its run times spelled out independently of the cron parser.
struct PlainSchedule {
  std::string name;
  std::string cron;
  test_zones::Zone zone;
  std::vector<int> hours;
  int minute = 0;
  std::vector<unsigned> months{};  ///< none: all
  bool by_the_clock = false;       ///< its hours are "*/2": the schedule follows the clock when that changes
  bool is_complete = true;         ///< every due time must get a run; false: runs may be skipped
};
[[nodiscard]] const std::vector<PlainSchedule>& plain_schedules();

/// The times after `from` until `until`, in seconds since 1970, found by checking the local time of every minute. A skipped time
/// is due when the clock jumps, and a repeated time is due only once.
[[nodiscard]] std::set<std::int64_t> plain_times(const PlainSchedule& schedule, std::int64_t from, std::int64_t until);

/// Checks each submission in the store against the expected run times. Functions throw Violation.
class ScheduleJudge {
 public:
  ScheduleJudge(scheduler::Keys keys, std::int64_t from, std::int64_t until);

  /// No clock has shown more than `latest` so far, in seconds since 1970.
  void advance(const std::vector<test::WatchedBatch>& batches, std::int64_t latest);
  /// The number of required runs up to `now` that have not started, and the name of the first.
  [[nodiscard]] std::uint64_t missing(std::int64_t now) const;
  [[nodiscard]] std::string first_missing(std::int64_t now) const;
  [[nodiscard]] bool is_idle() const { return open_.empty(); }
  [[nodiscard]] std::uint64_t runs() const { return started_.size(); }

 private:
  void submitted(const std::string& run, std::int64_t latest);

  scheduler::Keys keys_;
  std::map<std::string, std::pair<std::int64_t, bool>> times_;  ///< by run name: its time, and whether it is required
  std::multimap<std::int64_t, std::string> waited_for_;         ///< required runs that have not started
  std::set<std::string> started_;
  std::set<std::string> open_;  ///< jobs that are not final
  std::size_t seen_ = 0;        ///< batches
};

}  // namespace conclave::sim
