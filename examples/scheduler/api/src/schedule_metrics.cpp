#include "conclave/scheduler_http/schedule_metrics.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "conclave/scheduler_core/overruns.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"

namespace conclave::scheduler::api {
namespace {

constexpr std::array finished_results{RunResult::succeeded, RunResult::failed, RunResult::cancelled, RunResult::not_started};

double timestamp_seconds(std::int64_t at_ms) { return static_cast<double>(at_ms) / 1000; }

/// Zero if the schedule's notes and last runs have no miss with this cause.
std::int64_t last_missed_ms(const ScheduleSummary& summary, MissCause cause) {
  std::int64_t last = 0;
  for (const ScheduleRecord::Note& note : summary.record.notes)
    if (note.cause == cause) last = std::max({last, note.at_ms, note.last_ms});
  for (const ScheduleRun& run : summary.history.runs) {
    if (run.result != RunResult::not_started) continue;
    const MissCause of_run = run.reason.starts_with(no_agent_reason) ? MissCause::no_agent : MissCause::dependency;
    if (of_run == cause) last = std::max(last, run.ended_ms);
  }
  return last;
}

void add_one_schedule(http::MetricsPage& page, const http::Labels& labels, const ScheduleSummary& summary) {
  const auto with = [&](const char* label, std::string_view value) {
    http::Labels all = labels;
    all.emplace_back(label, value);
    return all;
  };
  page.gauge("conclave_scheduler_schedule_paused", "1 while the schedule is paused", summary.record.paused ? 1 : 0, labels);
  page.gauge("conclave_scheduler_schedule_last_success_timestamp_seconds", "When a run last succeeded; 0 if none has",
             timestamp_seconds(summary.history.last_success_ms), labels);
  page.gauge("conclave_scheduler_schedule_overdue_runs", "Due times that have passed and still wait for their run",
             static_cast<double>(summary.overdue), labels);
  page.gauge("conclave_scheduler_schedule_pending_runs", "Runs that are submitted and have not started",
             static_cast<double>(std::ranges::count(summary.runs, RunResult::pending, &ScheduleRun::result)), labels);
  page.gauge("conclave_scheduler_schedule_overruns", "Last runs in a row that --overlap kill cancelled because the next was due",
             static_cast<double>(overruns_of(summary.history)), labels);
  for (const RunResult result : finished_results)
    page.gauge("conclave_scheduler_schedule_last_result", "1 for the result of the run that finished last",
               !summary.history.runs.empty() && summary.history.runs.back().result == result ? 1 : 0,
               with("result", name_of(result)));
  for (const MissCause cause : miss_causes) {
    page.counter("conclave_scheduler_schedule_missed_runs_total", "Runs that were due and did not start, by cause",
                 static_cast<double>(summary.history.missed_for(cause)), with("cause", name_of(cause)));
    if (const std::int64_t last = last_missed_ms(summary, cause); last != 0)
      page.gauge("conclave_scheduler_schedule_last_missed_timestamp_seconds", "When a run last did not start, by cause",
                 timestamp_seconds(last), with("cause", name_of(cause)));
  }
  if (summary.blocker != Blocker::none)
    page.gauge("conclave_scheduler_schedule_blocked", "1 with the cause that keeps the next run from starting", 1,
               with("cause", name_of(summary.blocker)));
}

}  // namespace

void add_schedule_metrics(http::MetricsPage& page, const std::string& name, const Picture& picture, const ZoneOf& zones,
                          std::int64_t now_ms) {
  page.gauge("conclave_scheduler_schedulers", "Running schedulers: the leader and those on standby",
             static_cast<double>(picture.schedulers.size()), {{"name", name}});
  for (const auto& [schedule, row] : picture.schedules)
    add_one_schedule(page, {{"name", name}, {"schedule", schedule}}, summarize(picture, schedule, zones, now_ms));
}

}  // namespace conclave::scheduler::api
