#include "scheduler/schedule_judge.hpp"

#include <algorithm>

#include "conclave/scheduler_core/records.hpp"
#include "core/trace.hpp"

namespace conclave::sim {

using namespace scheduler;

namespace {

/// Runs are named SCHEDULE-STAMP, and SCHEDULE-STAMP-N if they are started by hand. No schedule of this world has a dash.
std::string schedule_of_run(const std::string& run) { return run.substr(0, run.find('-')); }
bool is_run_by_hand(const std::string& run) { return std::ranges::count(run, '-') > 1; }

std::int64_t due_time_of(const std::string& run, std::string_view stored) {
  const auto spec = spec_from_json(stored);
  require(spec && spec->env.contains("CONCLAVE_SCHEDULED"), [&] { return "run " + run + " does not say when it was due"; });
  return std::stoll(spec->env.at("CONCLAVE_SCHEDULED")) * 1000;
}

}  // namespace

ScheduleLedger& ScheduleJudge::ledger(const std::string& schedule) {
  return ledgers_.try_emplace(schedule, schedule, report_).first->second;
}

void ScheduleJudge::advance(const std::vector<test::WatchedBatch>& batches, std::int64_t latest_ms) {
  for (; seen_ < batches.size(); ++seen_) take(batches[seen_], latest_ms);
}

void ScheduleJudge::take(const test::WatchedBatch& batch, std::int64_t latest_ms) {
  std::map<std::string, ScheduleRevision> revisions;
  for (const auto& event : batch.events) {
    const AnyKey key = keys_.parse(event.key);
    if (const auto* job = std::get_if<JobKey>(&key)) take_job(job->job, event);
    if (std::holds_alternative<LeaderKey>(key) && event.deleted) candidates_.erase(event.key);
    if (std::holds_alternative<LeaderKey>(key) && event.is_create()) {
      candidates_[event.key] = batch.revision;
      campaigns_[batch.revision] = event.row.value;
    }
    if (const auto* spec = std::get_if<SpecKey>(&key); spec != nullptr && event.is_create()) {
      ScheduleRevision& revision = revisions[schedule_of_run(spec->spec)];
      if (is_run_by_hand(spec->spec))
        ++revision.runs_by_hand;
      else
        revision.runs_ms.push_back(due_time_of(spec->spec, event.row.value));
    }
    if (const auto* history = std::get_if<HistoryKey>(&key))
      revisions[history->schedule].history = history_from_json(event.row.value);
    if (const auto* schedule = std::get_if<ScheduleKey>(&key)) {
      auto record = schedule_from_json(event.row.value);
      require(record.has_value(), [&] { return event.key + " is deleted or cannot be read"; });
      revisions[schedule->schedule].record = std::move(*record);
    }
  }
  check_no_overlap();
  for (auto& [name, revision] : revisions) {
    const auto job = open_.lower_bound(name + "-");
    revision.has_open_run = job != open_.end() && schedule_of_run(job->first) == name;
    revision.latest_ms = latest_ms;
    check_unknown_zone(name, revision);
    ledger(name).take(revision);
  }
}

void ScheduleJudge::take_job(const std::string& job, const test::WatchedEvent& event) {
  const auto record = event.deleted ? std::nullopt : job_from_json(event.row.value);
  if (record && !is_final(record->phase))
    open_[job] = record->phase;
  else
    open_.erase(job);
}

void ScheduleJudge::check_no_overlap() const {
  std::string last;
  for (const auto& [job, phase] : open_) {
    if (!is_active(phase)) continue;
    const std::string run(spec_of(job));
    require(run == last || schedule_of_run(run) != schedule_of_run(last),
            [&] { return "runs " + last + " and " + run + " overlap"; });
    last = run;
  }
}

void ScheduleJudge::check_unknown_zone(const std::string& schedule, const ScheduleRevision& revision) {
  if (!revision.record || !revision.history || !revision.history->unknown_zone) return;
  const std::string& zone = revision.record->time_zone;
  require(campaigns_[revision.history->unknown_zone->leader].find(zone) != std::string::npos,
          [&] { return "the history of " + schedule + " says that a leader lacks " + zone + ", which it has"; });
}

bool ScheduleJudge::has_standing_reason(const ScheduleLedger& ledger) const {
  if (ledger.record().paused) return true;
  const auto& unknown = ledger.history().unknown_zone;
  const auto leader = std::ranges::min_element(candidates_, {}, [](const auto& candidate) { return candidate.second; });
  return unknown && leader != candidates_.end() && unknown->leader == leader->second;
}

std::uint64_t ScheduleJudge::missing(std::int64_t now_ms) const {
  std::uint64_t count = 0;
  for (const auto& [name, ledger] : ledgers_)
    if (!has_standing_reason(ledger)) count += ledger.owed(now_ms).size();
  return count;
}

std::string ScheduleJudge::first_missing(std::int64_t now_ms) const {
  for (const auto& [name, ledger] : ledgers_)
    if (const auto owed = ledger.owed(now_ms); !owed.empty() && !has_standing_reason(ledger))
      return run_of(name, ledger.record(), owed.front()).id;
  return {};
}

}  // namespace conclave::sim
