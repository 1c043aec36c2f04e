#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/scheduler_core/schedule.hpp"

namespace conclave::sim {

/// What worlds have shown, so that a test can tell that each rule was put to use.
struct ScheduleReport {
  std::uint64_t days = 0;
  std::uint64_t runs = 0;  ///< by the clock
  std::uint64_t runs_by_hand = 0;
  std::uint64_t replaced = 0;
  std::uint64_t replaced_while_paused = 0;
  std::uint64_t resumed = 0;
  std::uint64_t missed_for_overlap = 0;
  std::uint64_t missed_for_pause = 0;
  std::uint64_t missed_for_lateness = 0;
  std::uint64_t missed_for_zone = 0;
};

/// One revision of a schedule, with what the same transaction wrote.
struct ScheduleRevision {
  std::optional<scheduler::ScheduleRecord> record;
  std::optional<scheduler::ScheduleHistory> history;
  std::vector<std::int64_t> runs_ms;  ///< the due times whose runs it submitted
  std::uint64_t runs_by_hand = 0;
  bool has_open_run = false;   ///< a run is unfinished after it
  std::int64_t latest_ms = 0;  ///< no clock has shown more so far
};

/// The account of one schedule: each due time is settled once, by a run or by a note whose cause is true. The ledger reads the
/// stored records, and uses none of the scheduler's decisions. Each replacement must have a command of its own, whose last word is
/// the zone that its user lacks. Functions throw Violation.
class ScheduleLedger {
 public:
  ScheduleLedger(std::string name, ScheduleReport& report) : name_(std::move(name)), report_(report) {}

  /// A user whose clock shows at least `earliest_ms` asks to resume the schedule, or learns that this request has changed nothing.
  void resume_requested(std::int64_t earliest_ms) { resumes_.insert(earliest_ms); }
  void resume_changed_nothing(std::int64_t earliest_ms);
  void take(const ScheduleRevision& revision);

  /// The due times up to `now_ms` that are not settled, oldest first.
  [[nodiscard]] std::vector<std::int64_t> owed(std::int64_t now_ms) const;
  [[nodiscard]] const scheduler::ScheduleRecord& record() const { return record_; }
  [[nodiscard]] const scheduler::ScheduleHistory& history() const { return history_; }

 private:
  using Note = scheduler::ScheduleRecord::Note;
  void check_pause(const scheduler::ScheduleRecord& after, const ScheduleRevision& revision);
  void settle_by_note(std::int64_t at_ms, const scheduler::ScheduleRecord& after, const ScheduleRevision& revision);
  [[nodiscard]] bool is_true(const Note& note, std::int64_t at_ms, const scheduler::ScheduleRecord& after,
                             const ScheduleRevision& revision) const;
  void check_note(const Note& note) const;
  [[nodiscard]] std::string label(std::int64_t at_ms) const;

  std::string name_;
  ScheduleReport& report_;
  bool exists_ = false;
  scheduler::ScheduleRecord record_;
  scheduler::ScheduleHistory history_;
  bool had_open_run_ = false;            ///< after the last revision, which the writer of the next one has seen
  std::multiset<std::int64_t> resumes_;  ///< requests that may still take effect
  std::map<scheduler::MissCause, std::uint64_t> counted_;
  std::set<std::int64_t> started_;
  std::set<std::int64_t> missed_;
};

}  // namespace conclave::sim
