#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/scheduler_core/cron.hpp"
#include "conclave/scheduler_core/spec.hpp"

namespace conclave::scheduler {

/// The policy for a run that is due while the previous run is still active.
enum class Overlap : std::uint8_t {
  skip,   ///< the new run is dropped
  queue,  ///< the new run waits for the previous one
  kill,   ///< the previous run is cancelled first
};
/// The policy for runs that were due while no scheduler was running.
enum class CatchUp : std::uint8_t {
  none,  ///< only a run that is at most five minutes late starts
  last,  ///< one run replaces all missed runs
  all,   ///< all missed runs start, one after the other
};
[[nodiscard]] std::string_view name_of(Overlap overlap);
[[nodiscard]] std::string_view name_of(CatchUp catch_up);
[[nodiscard]] std::optional<Overlap> overlap_from(std::string_view name);
[[nodiscard]] std::optional<CatchUp> catch_up_from(std::string_view name);

/// schedule/NAME. Times are milliseconds since 1970, by the leader's clock.
struct ScheduleRecord {
  std::string cron;
  std::string time_zone = "UTC";
  Spec job;  ///< the template of each run, without a name
  Overlap overlap = Overlap::skip;
  CatchUp catch_up = CatchUp::none;
  bool paused = false;
  std::int64_t done_ms = 0;           ///< every time up to this one has been dealt with
  std::vector<std::int64_t> waiting;  ///< times whose runs wait for an earlier run
  std::string last_run;               ///< the job name of the latest run
  struct Note {
    std::int64_t at_ms = 0;
    std::string what;
    bool operator==(const Note&) const = default;
  };
  std::vector<Note> notes;  ///< the latest skipped runs, with the reasons
  bool operator==(const ScheduleRecord&) const = default;
};
inline constexpr std::size_t schedule_notes_max = 20;
inline constexpr std::size_t schedule_waiting_max = 100;
inline constexpr std::size_t schedule_name_bytes_max = 40;

[[nodiscard]] std::string to_json(const ScheduleRecord& record);
/// Validates the record, because any client may have written it.
[[nodiscard]] Result<ScheduleRecord> schedule_from_json(std::string_view text);

/// The job for the run at `at_ms`. Its name contains that time in UTC, so two leaders cannot both start the run. The job gets the
/// schedule's name and the time in CONCLAVE_SCHEDULE and CONCLAVE_SCHEDULED.
[[nodiscard]] Spec run_of(const std::string& schedule, const ScheduleRecord& record, std::int64_t at_ms);

/// The next `count` run times after `now_ms`, whether or not the schedule is paused.
[[nodiscard]] std::vector<std::int64_t> next_times(const ScheduleRecord& record, const OffsetAt& offset, std::int64_t now_ms,
                                                   std::size_t count);

/// The changes that a schedule needs now.
struct Due {
  ScheduleRecord record;    ///< the updated record
  std::optional<Spec> run;  ///< the job to submit
  bool ends_last = false;   ///< the previous run must be cancelled
};
/// Returns nothing if the schedule needs no change at `now_ms`. `last_is_over`: all jobs of the previous run have finished.
[[nodiscard]] std::optional<Due> due(const std::string& name, const ScheduleRecord& record, const Cron& cron,
                                     const OffsetAt& offset, bool last_is_over, std::int64_t now_ms);

}  // namespace conclave::scheduler
