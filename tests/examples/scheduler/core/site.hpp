#pragma once

#include <string>
#include <vector>

#include "conclave/base/overload.hpp"
#include "conclave/scheduler_core/schedule_summary.hpp"
#include "conclave/test/catch.hpp"
#include "pictures.hpp"
#include "zones.hpp"

namespace conclave::scheduler::test {

/// A leader and its users on one picture, with one schedule "n" in mind. The clock starts at 00:30 on 1 January; jobs are assigned,
/// and end only when the test says so.
class Site {
 public:
  explicit Site(Settings settings = {}) : settings_(settings) {
    made.agent("a", {0, 0, 8});
    elect();
  }

  Made made;
  std::int64_t now_ms = test_zones::utc_of(1, 1, 0, 30) * 1000;
  std::vector<std::string> log;
  std::vector<std::string> failures;  ///< the jobs for which --on-failure would run

  static std::optional<OffsetAt> all_zones(const std::string&) {
    return [](std::int64_t) { return std::int64_t{0}; };
  }
  static std::optional<OffsetAt> only_utc(const std::string& name) { return name == "UTC" ? all_zones(name) : std::nullopt; }
  static ScheduleRecord hourly(Overlap overlap = Overlap::skip, CatchUp catch_up = CatchUp::none) {
    ScheduleRecord record;
    record.cron = "0 * * * *";
    record.job = spec("");
    record.overlap = overlap;
    record.catch_up = catch_up;
    return record;
  }

  void elect(const ZoneOf& zones = all_zones) {
    stop_leader();
    made.scheduler();
    planner_.emplace(settings_, instant(), 1, zones);
  }
  void stop_leader() {
    made.erase(made.keys.election() + "1");
    planner_.reset();
  }
  Result<ScheduleOutcome> request(const ScheduleRequest& request, const ZoneOf& zones = all_zones) {
    auto outcome = decide(made.picture, "n", request, zones, now_ms);
    if (outcome && outcome->change) apply(*outcome->change);
    return outcome;
  }
  void must(const ScheduleRequest& wanted) {
    REQUIRE(request(wanted).has_value());
    plan();
  }
  std::string run_by_hand() {
    const auto outcome = request(RunSchedule());
    REQUIRE(outcome.has_value());
    plan();
    return outcome->change->run->id;
  }
  /// The leader, if there is one, looks once a minute.
  void pass_minutes(int minutes) {
    for (int i = 0; i < minutes; ++i) pass_seconds(60);
  }
  void pass_seconds(std::int64_t span) {
    now_ms += span * 1000;
    plan();
  }
  void finish(const std::string& job, Phase phase, const std::string& reason = {}) {
    JobRecord record = made.picture.jobs.at(job).record;
    record.phase = phase;
    record.reason = reason;
    record.changed_ms = now_ms;
    made.erase(made.keys.assign(record.agent, job));
    made.job(job, record);
    plan();
  }
  /// Plans until nothing is left to do.
  void plan() {
    for (int round = 0; planner_; ++round) {
      const std::vector<Decision> decisions = planner_->plan(made.picture, instant(), now_ms);
      if (decisions.empty()) return;
      if (round == 50) FAIL("the planner does not come to rest");
      for (const Decision& decision : decisions) carry_out(decision);
    }
  }

  [[nodiscard]] ScheduleSummary summary() const { return summarize(made.picture, "n", all_zones, now_ms); }
  [[nodiscard]] const ScheduleRecord& record() const { return made.picture.schedules.at("n").record; }
  [[nodiscard]] std::uint64_t missed(MissCause cause) const { return made.picture.history_of("n").missed_for(cause); }
  [[nodiscard]] Phase phase(const std::string& job) const { return made.picture.jobs.at(job).record.phase; }

 private:
  [[nodiscard]] Instant instant() const { return Instant(milliseconds(now_ms - test_zones::year_begin * 1000)); }
  void apply(const ScheduleChange& change) {
    if (change.run) made.submit(*change.run);
    made.put(made.keys.schedule(change.schedule), to_json(change.record));
    made.put(made.keys.history(change.schedule), to_json(change.history));
    log.insert(log.end(), change.log.begin(), change.log.end());
  }
  void carry_out(const Decision& decision) {
    std::visit(
        Overload{[&](const ScheduleChange& change) { apply(change); },
                 [&](const Assign& assign) { made.give(assign.job, assign.agent); },
                 [&](const Settle& settle) {
                   made.job(settle.job, settle.record);
                   if (settle.record.phase == Phase::dead && settle.runs_on_failure) failures.push_back(settle.job);
                 },
                 [&](const AskToStop& stop) {
                   const Assignment seat = made.picture.assignments.at(stop.job);
                   made.put(made.keys.assign(seat.agent, stop.job), to_json(AssignRecord{seat.record.job, stop.stop, stop.reason}));
                 },
                 [&](const Expand& expand) {
                   for (const std::string& agent : expand.agents) made.job(element_of(expand.spec, agent), {});
                   if (expand.is_last) made.erase(made.keys.job(placeholder_of(expand.spec)));
                 },
                 [&](const Lose& lose) {
                   JobRecord record = made.picture.jobs.at(lose.job).record;
                   record.phase = Phase::lost;
                   ++record.losses;
                   made.erase(made.keys.assign(record.agent, lose.job));
                   made.job(lose.job, record);
                 },
                 [&](const ForgetGone& gone) { made.erase(made.keys.gone(gone.agent)); },
                 [&](const SetKnown& known) {
                   known.record ? made.put(made.keys.known(known.agent), to_json(*known.record))
                                : made.erase(made.keys.known(known.agent));
                 },
                 [&](const ForgetReboot& forget) { made.erase(made.keys.reboot(forget.agent)); },
                 [&](const MarkGone& gone) { made.put(made.keys.gone(gone.agent), to_json(GoneRecord{gone.given_up, now_ms})); },
                 [&](const ForgetSpec& forget) {
                   made.erase(made.keys.job(forget.spec));
                   made.erase(made.keys.spec(forget.spec));
                 },
                 [](const auto&) { FAIL("unexpected decision"); }},
        decision);
  }

  Settings settings_;
  std::optional<Planner> planner_;
};

}  // namespace conclave::scheduler::test
