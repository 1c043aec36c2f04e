#include "conclave/scheduler_core/schedule_changes.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"
#include "due_times.hpp"
#include "mutants.hpp"

namespace conclave::scheduler {
namespace {

/// Whether some agent has finished its part of all these runs. Only runs on every agent have such parts.
bool has_free_agent(const Picture& picture, const std::vector<StoredRun>& runs) {
  if (!std::ranges::all_of(runs, [](const StoredRun& run) { return run.spec->everywhere; })) return false;
  const Spec& latest = *runs.back().spec;
  return std::ranges::any_of(picture.jobs_of(latest), [&](const auto& job) {
    const std::string_view agent = pinned_agent(latest, job.first);
    const auto is_busy = [&](const StoredRun& run) { return picture.unfinished.contains(element_of(run.spec->id, agent)); };
    return !agent.empty() && std::ranges::none_of(runs, is_busy);
  });
}

struct Deciding {
  const Picture& picture;
  const std::string& name;
  const ZoneOf& zones;
  std::int64_t now_ms;

  [[nodiscard]] bool leader_keeps_it() const { return picture.leader() != nullptr && !leader_lacks_zone(picture, name); }

  /// Deals with the due times that the leader has not seen. False if this machine lacks the time zone.
  [[nodiscard]] bool catch_up(ScheduleChange& change) const {
    auto offset = zones ? zones(change.record.time_zone) : std::nullopt;
    if (!offset) return false;
    const ScheduleRuns runs = runs_of(picture, name);
    Obstacle obstacle;
    if (!runs.unfinished.empty()) obstacle = {runs.unfinished.front().spec->id, runs.unfinished.front().is_assigned, {}, false};
    // Without a leader to start it now, a run that must not be late is missed already.
    pass_due_times(change, obstacle, {std::move(*offset), now_ms, leader_keeps_it() ? due_late_ms_max : -1});
    return true;
  }

  /// Ends the period in which the present cron line, time zone and pause apply. `done_ms` never goes back, so a user's slow clock
  /// cannot repeat a run.
  void close_period(ScheduleChange& change) const {
    ScheduleRecord& record = change.record;
    if (!catch_up(change) && record.done_ms < now_ms) {
      const MissCause cause = record.paused ? MissCause::paused : MissCause::unknown_time_zone;
      const std::string why = record.paused ? "the schedule was paused"
                                            : "the schedule was changed on a machine without the time zone " + record.time_zone;
      add_note(change, {record.done_ms + 1, "skipped, if any run was due: " + why, cause, now_ms, 0});
    }
    record.done_ms = std::max(record.done_ms, now_ms);
  }

  [[nodiscard]] Result<void> check_job(const ScheduleRecord& record) const {
    for (const std::string& dependency : record.job.after)
      if (!picture.specs.contains(dependency)) return fail(Errc::key_not_found, "after: job '" + dependency + "' not found");
    return check(Submission{{run_of(name, record, now_ms)}, {}});
  }

  Result<ScheduleOutcome> operator()(const AddSchedule& request) const {
    const ScheduleRecord& wanted = request.record;
    const bool exists = picture.schedules.contains(name);
    if (exists && !request.replace)
      return fail(Errc::already_exists, "schedule '" + name + "' already exists; use --replace to overwrite it");
    if (const auto good = check_job(wanted); !good) return fail(good.error());
    if (!exists) {
      ScheduleChange change{name, wanted, {}, {}, {}};
      if (wanted.done_ms == 0) change.record.done_ms = now_ms;
      return ScheduleOutcome{std::move(change), {}};
    }
    ScheduleChange change = unchanged_schedule(picture, name);
    ScheduleRecord& record = change.record;
    if (mutants::replace_drops_times) record.done_ms = std::max(record.done_ms, now_ms);
    if (mutants::replace_ends_pause) record.paused = false;
    if (record.cron != wanted.cron || record.time_zone != wanted.time_zone) close_period(change);
    if (record.time_zone != wanted.time_zone) change.history.unknown_zone.reset();
    record.cron = wanted.cron;
    record.time_zone = wanted.time_zone;
    record.job = wanted.job;
    record.overlap = wanted.overlap;
    record.catch_up = wanted.catch_up;
    return ScheduleOutcome{std::move(change), {}};
  }

  Result<ScheduleOutcome> operator()(const PauseSchedule&) const {
    ScheduleChange change = unchanged_schedule(picture, name);
    if (change.record.paused) return ScheduleOutcome{};
    // Times that were missed before the pause keep their own cause. Those that stay open count as paused.
    if (!leader_keeps_it()) (void)catch_up(change);
    change.record.paused = true;
    return ScheduleOutcome{std::move(change), {}};
  }

  Result<ScheduleOutcome> operator()(const ResumeSchedule&) const {
    ScheduleChange change = unchanged_schedule(picture, name);
    if (!change.record.paused) return ScheduleOutcome{};
    if (!mutants::resume_makes_up_runs) close_period(change);
    change.record.paused = false;
    return ScheduleOutcome{std::move(change), {}};
  }

  Result<ScheduleOutcome> operator()(const RunSchedule&) const {
    ScheduleChange change = unchanged_schedule(picture, name);
    const ScheduleRecord& record = change.record;
    const auto refuse = [&](const std::string& why) {
      return fail(Errc::already_exists, "schedule '" + name + "' was not run: " + why);
    };
    if (record.paused) return refuse("it is paused; resume it first");
    const std::vector<StoredRun> others = runs_of(picture, name).unfinished;
    const bool must_wait = !others.empty() && !(record.job.everywhere && has_free_agent(picture, others));
    if (must_wait && record.overlap == Overlap::skip)
      return refuse(others.front().spec->id + " is still " + std::string(name_of(others.front().result)) +
                    ", and its overlap policy is skip; wait for that job or cancel it");
    if (record.overlap == Overlap::skip && !record.waiting.empty())
      return refuse("a run that was due is about to start, and its overlap policy is skip");
    if (others.size() >= schedule_waiting_max) return refuse(std::to_string(others.size()) + " runs are already queued");
    if (const auto good = check_job(record); !good) return fail(good.error());
    Spec run = run_of(name, record, now_ms);
    if (const auto offset = zones ? zones(record.time_zone) : std::nullopt) limit_outlive(run, record, *offset, now_ms);
    const std::string stem = run.id + "-";
    std::int64_t number = now_ms / 1000 % 60;
    while (picture.specs.contains(stem + std::to_string(number))) ++number;
    change.record.last_run = run.id = stem + std::to_string(number);
    change.run = std::move(run);
    return ScheduleOutcome{std::move(change), must_wait ? others.back().spec->id : std::string()};
  }
};

}  // namespace

ScheduleChange unchanged_schedule(const Picture& picture, const std::string& name) {
  const auto row = picture.schedules.find(name);
  CONCLAVE_ASSERT(row != picture.schedules.end());
  const Restore restore = picture.restore.brought_back(row->second.created) ? picture.restore : Restore();
  return {name, row->second.record, picture.history_of(name), {}, {}, restore};
}

bool leader_lacks_zone(const Picture& picture, const std::string& name) {
  const auto& unknown = picture.history_of(name).unknown_zone;
  return unknown && picture.leader() != nullptr && picture.leader()->created == unknown->leader;
}

std::string unknown_zone_text(const Picture& picture, const std::string& zone) {
  const Candidate* const leader = picture.leader();
  const std::string owner = leader == nullptr || leader->owner.empty() ? "" : " (" + leader->owner + ")";
  return "the leading scheduler" + owner + " does not know the time zone " + zone +
         "; install tzdata there and restart it, or choose another zone";
}

Result<ScheduleOutcome> decide(const Picture& picture, const std::string& name, const ScheduleRequest& request, const ZoneOf& zones,
                               std::int64_t now_ms) {
  if (!std::holds_alternative<AddSchedule>(request) && !picture.schedules.contains(name))
    return fail(Errc::key_not_found, "schedule '" + name + "' not found");
  return std::visit(Deciding{picture, name, zones, now_ms}, request);
}

}  // namespace conclave::scheduler
