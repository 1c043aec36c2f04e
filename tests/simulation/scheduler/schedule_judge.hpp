#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "conclave/scheduler_core/keys.hpp"
#include "conclave/scheduler_core/phase.hpp"
#include "conclave/test/watch_checker.hpp"
#include "scheduler/schedule_ledger.hpp"

namespace conclave::sim {

/// Reads every revision of the store. It keeps a ledger for each schedule, and checks that agents never have two runs of one
/// schedule, and that a leader which reports an unknown time zone does lack it. A scheduler's name in the election must contain the
/// name of the zone that it lacks. Functions throw Violation.
class ScheduleJudge {
 public:
  ScheduleJudge(scheduler::Keys keys, ScheduleReport& report) : keys_(std::move(keys)), report_(report) {}

  /// No clock has shown more than `latest_ms` so far.
  void advance(const std::vector<test::WatchedBatch>& batches, std::int64_t latest_ms);
  [[nodiscard]] ScheduleLedger& ledger(const std::string& schedule);
  /// The due times up to `now_ms` that have neither a run nor a reason. A pause is a reason, and so is the present leader's report
  /// that it lacks the zone.
  [[nodiscard]] std::uint64_t missing(std::int64_t now_ms) const;
  [[nodiscard]] std::string first_missing(std::int64_t now_ms) const;
  /// All jobs have finished.
  [[nodiscard]] bool is_idle() const { return open_.empty(); }

 private:
  void take(const test::WatchedBatch& batch, std::int64_t latest_ms);
  void take_job(const std::string& job, const test::WatchedEvent& event);
  void check_no_overlap() const;
  void check_unknown_zone(const std::string& schedule, const ScheduleRevision& revision);
  [[nodiscard]] bool has_standing_reason(const ScheduleLedger& ledger) const;

  scheduler::Keys keys_;
  ScheduleReport& report_;
  std::map<std::string, ScheduleLedger> ledgers_;
  std::map<std::string, scheduler::Phase> open_;  ///< jobs that are not final
  std::map<Revision, std::string> campaigns_;     ///< the value of every key that the election has had, by its create revision
  std::map<std::string, Revision> candidates_;    ///< its present keys, of which the oldest leads
  std::size_t seen_ = 0;                          ///< batches
};

}  // namespace conclave::sim
