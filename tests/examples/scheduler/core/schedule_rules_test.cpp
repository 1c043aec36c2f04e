#include "site.hpp"

namespace conclave::scheduler {

using test::Site;

namespace {

const std::string one_oclock = "n-20260101T0100Z";
const std::string two_oclock = "n-20260101T0200Z";

std::int64_t hour_ms(int hour) { return test_zones::utc_of(1, 1, hour) * 1000; }

ScheduleRecord needing_fpga(Overlap overlap = Overlap::skip) {
  ScheduleRecord record = Site::hourly(overlap);
  record.job.labels = {{"card", "fpga"}};
  return record;
}

}  // namespace

TEST_CASE("a time has one run, which is named for it") {
  Site site;
  site.must(AddSchedule{Site::hourly()});
  site.pass_minutes(29);
  CHECK(site.made.picture.specs.empty());
  site.pass_minutes(1);
  CHECK(schedule_of(site.made.picture.specs.at(one_oclock)) == "n");
  site.finish(one_oclock, Phase::succeeded);
  site.pass_seconds(-600);  // the clock is put back
  site.pass_minutes(20);
  CHECK(site.made.picture.specs.size() == 1);
  CHECK(site.record().notes.empty());
  CHECK(site.summary().history.last_success_ms == hour_ms(1));
}

TEST_CASE("a pause outlasts a replacement, refuses a run by hand, and records its due times") {
  Site site;
  site.must(AddSchedule{Site::hourly(Overlap::queue, CatchUp::all)});
  site.must(PauseSchedule());
  CHECK_FALSE(site.request(PauseSchedule())->change.has_value());
  site.pass_minutes(120);
  ScheduleRecord other = Site::hourly(Overlap::queue, CatchUp::all);
  other.cron = "15 * * * *";
  site.must(AddSchedule{other, true});
  site.pass_minutes(60);
  CHECK(site.request(RunSchedule()).error().context == "schedule 'n' was not run: it is paused; resume it first");
  CHECK(site.summary().next.empty());
  CHECK(site.missed(MissCause::paused) == 3);
  CHECK(site.record().notes.front() ==
        ScheduleRecord::Note{hour_ms(1), "skipped: the schedule was paused", MissCause::paused, hour_ms(2), 2});
  site.stop_leader();
  site.pass_minutes(120);
  site.must(ResumeSchedule());
  site.elect();
  site.plan();
  CHECK(site.missed(MissCause::paused) == 5);
  CHECK(site.made.picture.specs.empty());
  site.pass_minutes(45);
  CHECK(site.made.picture.specs.contains("n-20260101T0615Z"));
}

TEST_CASE("a user without the time zone covers the pause with one note") {
  Site site;
  ScheduleRecord record = Site::hourly();
  record.time_zone = "Asia/Yangon";
  site.must(AddSchedule{record});
  site.must(PauseSchedule());
  site.stop_leader();
  site.pass_minutes(100);
  REQUIRE(site.request(ResumeSchedule(), Site::only_utc).has_value());
  REQUIRE(site.record().notes.size() == 1);
  CHECK(site.record().notes[0].at_ms < hour_ms(1));
  CHECK(site.record().notes[0].last_ms == site.now_ms);
}

TEST_CASE("a replacement loses neither a queued run nor a time that the leader has not seen") {
  Site site;
  site.must(AddSchedule{Site::hourly(Overlap::queue)});
  site.pass_minutes(90);
  site.now_ms = hour_ms(3) + 2;
  ScheduleRecord other = Site::hourly(Overlap::queue);
  other.cron = GENERATE("0 * * * *", "40 9 * * *");
  site.must(AddSchedule{other, true});
  CHECK(site.record().waiting == std::vector{hour_ms(2), hour_ms(3)});
  site.finish(one_oclock, Phase::succeeded);
  CHECK(site.phase(two_oclock) == Phase::running);
}

TEST_CASE("with overlap skip, a run by hand and a due run exclude each other") {
  Site site;
  site.must(AddSchedule{Site::hourly()});
  const std::string job = site.run_by_hand();
  CHECK(site.record().last_run == job);
  CHECK(site.request(RunSchedule()).error().context.starts_with("schedule 'n' was not run: " + job + " is still running"));
  site.pass_minutes(150);
  CHECK(site.made.picture.specs.size() == 1);
  CHECK(site.record().notes ==
        std::vector{ScheduleRecord::Note{hour_ms(1), "skipped: " + job + " was still running", MissCause::overlap, hour_ms(3), 3}});
  CHECK(site.missed(MissCause::overlap) == 3);
  CHECK(site.log.back() == "schedule n: no run for 20260101T0300Z: skipped: " + job + " was still running");
  site.finish(job, Phase::dead, "exit code 9");
  const ScheduleRun last = site.summary().runs.at(0);
  CHECK(last.by_hand);
  CHECK(last.result == RunResult::failed);
  CHECK(last.reason == "exit code 9");
}

TEST_CASE("with overlap queue, runs by hand take turns; with kill, the latest cancels the others first") {
  Site site;
  const Overlap overlap = GENERATE(Overlap::queue, Overlap::kill);
  site.must(AddSchedule{Site::hourly(overlap)});
  const std::string first = site.run_by_hand();
  const std::string second = site.run_by_hand();
  const std::string third = site.run_by_hand();
  CHECK(site.phase(second) == (overlap == Overlap::kill ? Phase::cancelled : Phase::pending));
  CHECK((site.made.picture.assignments.at(first).record.stop == Stop::cancel) == (overlap == Overlap::kill));
  CHECK(Waiting(site.made.picture).why(third) == "waiting for " + first + ", another run of its schedule");
  site.finish(first, Phase::cancelled);
  CHECK(site.phase(third) == (overlap == Overlap::kill ? Phase::running : Phase::pending));
  CHECK(site.made.picture.assignments.size() == 1);
}

TEST_CASE("with overlap kill, a due run cancels the last, and a time that is overtaken is recorded") {
  Site site;
  site.must(AddSchedule{Site::hourly(Overlap::kill)});
  site.pass_minutes(150);
  CHECK(site.made.picture.assignments.at(one_oclock).record.stop == Stop::cancel);
  CHECK(site.record().notes.at(0).at_ms == hour_ms(2));
  site.finish(one_oclock, Phase::cancelled);
  CHECK(site.phase("n-20260101T0300Z") == Phase::running);
}

TEST_CASE("the notes of queued times that are overtaken leave out a pause between them") {
  Site site;
  site.must(AddSchedule{Site::hourly(Overlap::queue)});
  site.pass_minutes(160);
  site.must(PauseSchedule());
  site.pass_minutes(60);
  site.must(ResumeSchedule());
  site.pass_minutes(60);
  site.must(AddSchedule{Site::hourly(Overlap::kill), true});
  site.pass_minutes(60);
  const std::string replaced = "skipped: a later run replaced it";
  CHECK(site.record().notes.at(1) == ScheduleRecord::Note{hour_ms(2), replaced, MissCause::overlap, hour_ms(3), 2});
  CHECK(site.record().notes.at(2) == ScheduleRecord::Note{hour_ms(5), replaced, MissCause::overlap, hour_ms(5), 1});
}

TEST_CASE("a run that is retried, or submitted beside the schedule, waits for the active one") {
  Site site;
  site.must(AddSchedule{Site::hourly()});
  site.pass_minutes(30);
  site.finish(one_oclock, Phase::dead);
  site.pass_minutes(60);
  site.made.job(one_oclock, JobRecord());
  Spec extra = run_of("n", site.record(), site.now_ms);
  extra.id += "-7";
  site.made.submit(extra);
  site.plan();
  CHECK(site.made.picture.assignments.size() == 1);
  site.finish(two_oclock, Phase::succeeded);
  CHECK(site.phase(one_oclock) == Phase::running);
  CHECK(site.phase(extra.id) == Phase::pending);
  site.finish(one_oclock, Phase::succeeded);
  CHECK(site.summary().history.runs.size() == 2);
  CHECK(site.summary().history.runs.back().job == one_oclock);
}

TEST_CASE("times at which no scheduler ran are shown at once, and then skipped or made up") {
  Site site;
  const auto [catch_up, skipped, started] = GENERATE(table<CatchUp, std::uint64_t, std::string>(
      {{CatchUp::none, 130, ""}, {CatchUp::last, 129, "n-20260106T1000Z"}, {CatchUp::all, 30, "n-20260102T0700Z"}}));
  site.must(AddSchedule{Site::hourly(Overlap::skip, catch_up)});
  site.stop_leader();
  site.pass_seconds(std::int64_t{130} * 3600);
  const ScheduleSummary before = site.summary();
  CHECK(before.blocker == Blocker::no_scheduler);
  CHECK(before.next.empty());
  CHECK(before.history.missed_for(MissCause::no_scheduler) == skipped);
  CHECK(before.overdue == 130 - skipped);
  site.elect();
  site.plan();
  CHECK(site.missed(MissCause::no_scheduler) == skipped);
  CHECK(site.record().notes.at(0).what.starts_with("no scheduler was running: " + std::to_string(skipped) + " skipped"));
  CHECK(site.record().last_run == started);
}

TEST_CASE("a time too old to be made up is still recorded") {
  Site site;
  site.must(AddSchedule{[] {
    ScheduleRecord record = Site::hourly(Overlap::skip, CatchUp::last);
    record.cron = "0 0 2 1 *";
    return record;
  }()});
  site.pass_seconds(std::int64_t{70} * 24 * 3600);
  CHECK(site.missed(MissCause::no_scheduler) == 1);
  CHECK(site.made.picture.specs.empty());
}

TEST_CASE("a leader that lacks the time zone says so once, and the times that pass are recorded with that cause") {
  Site site;
  ScheduleRecord record = Site::hourly();
  record.time_zone = "America/Nuuk";
  site.elect(Site::only_utc);
  site.must(AddSchedule{record});
  site.pass_minutes(180);
  REQUIRE(site.log.size() == 1);
  CHECK_THAT(site.log[0], Catch::Matchers::StartsWith("schedule n cannot run: the leading scheduler (host:1) does not know"));
  CHECK(site.summary().blocker == Blocker::unknown_time_zone);
  CHECK(site.summary().next.empty());
  CHECK(site.summary().history.missed_for(MissCause::unknown_time_zone) == 3);
  SECTION("another leader knows it") { site.elect(); }
  SECTION("the schedule gets another zone") { site.must(AddSchedule{Site::hourly(), true}); }
  site.pass_minutes(30);
  CHECK(site.missed(MissCause::unknown_time_zone) == 3);
  CHECK(site.summary().blocker == Blocker::none);
  CHECK(site.phase("n-20260101T0400Z") == Phase::running);
}

TEST_CASE("a schedule whose next times a wrong clock has used up promises no run") {
  Site site;
  ScheduleRecord record = Site::hourly();
  record.done_ms = hour_ms(5);
  site.must(AddSchedule{record});
  CHECK(site.summary().blocker == Blocker::stalled);
  CHECK(site.summary().next.empty());
  site.now_ms = hour_ms(5);
  CHECK(site.summary().next.at(0) == hour_ms(6));
}

TEST_CASE("a leader that ignores a schedule is noticed") {
  Site site;
  site.must(AddSchedule{Site::hourly()});
  site.now_ms = hour_ms(1) + 1000;
  CHECK(site.summary().blocker == Blocker::none);
  site.now_ms = hour_ms(2);
  CHECK(site.summary().blocker == Blocker::stalled);
}

TEST_CASE("a run that no agent can take fails when the next is due, and an array reports that once") {
  Site site;
  ScheduleRecord record = needing_fpga(GENERATE(Overlap::skip, Overlap::kill));
  record.job.count = 3;
  site.must(AddSchedule{record});
  CHECK(site.summary().why == "no agent has card=fpga");
  site.pass_minutes(89);
  CHECK(site.failures.empty());
  site.pass_minutes(1);
  CHECK(site.failures == std::vector{one_oclock + ".2"});
  CHECK(site.phase(two_oclock + ".0") == Phase::pending);
  CHECK(site.missed(MissCause::no_agent) == 1);
  CHECK(site.summary().runs.at(1).result == RunResult::not_started);
  CHECK(site.log.at(0) ==
        "schedule n: " + one_oclock + " did not start: no agent could take it: no agent has card=fpga (3 of 3 elements)");
}

TEST_CASE("a run that no agent can take fails at its time limit, but not within the grace period") {
  Site site;
  ScheduleRecord record = needing_fpga(Overlap::queue);
  const auto [limit, fails_after] = GENERATE(table<std::uint64_t, std::int64_t>({{5, 20}, {300, 300}}));
  record.job.timeout_ms = limit * 1000;
  site.must(AddSchedule{record});
  site.pass_minutes(30);
  site.pass_seconds(fails_after - 1);
  CHECK(site.failures.empty());
  site.pass_seconds(1);
  CHECK(site.failures == std::vector{one_oclock});
}

TEST_CASE("a run keeps waiting if agents are merely busy, if every run is wanted, or if --on-failure cannot run either") {
  Site site;
  SECTION("busy") {
    Spec large = test::spec("large");
    large.resources.slots = 8;
    site.made.submit(large);
    ScheduleRecord record = Site::hourly();
    record.job.timeout_ms = 1000;
    site.must(AddSchedule{record});
  }
  SECTION("queue") { site.must(AddSchedule{needing_fpga(Overlap::queue)}); }
  SECTION("a pending hook") {
    Spec hook = test::spec("n-20251231T2300Z-failed-0");
    hook.env = {{"CONCLAVE_SCHEDULE", "n"}, {"CONCLAVE_FAILED_JOB", "n-20251231T2300Z"}};
    hook.resources.slots = 99;
    site.made.submit(hook);
    site.must(AddSchedule{needing_fpga()});
  }
  site.pass_minutes(150);
  CHECK(site.phase(one_oclock) == Phase::pending);
  CHECK(site.record().waiting.size() + site.missed(MissCause::overlap) + site.missed(MissCause::no_agent) == 2);
}

TEST_CASE("a dependency must exist, is kept, and is named when it has failed") {
  Settings settings;
  settings.history_max = 0;
  Site site(settings);
  ScheduleRecord record = Site::hourly();
  record.job.after = {"setup"};
  CHECK(site.request(AddSchedule{record}).error().context == "after: job 'setup' not found");
  site.made.submit(test::spec("setup"));
  site.must(AddSchedule{record});
  site.finish("setup", Phase::dead);
  CHECK(site.summary().why == "a dependency is dead: setup");
  site.pass_minutes(30);
  CHECK(site.missed(MissCause::dependency) == 1);
}

TEST_CASE("a schedule whose runs would be invalid jobs is refused") {
  Site site;
  ScheduleRecord record = Site::hourly();
  for (int i = 0; i < 127; ++i) record.job.env["V" + std::to_string(i)] = "x";
  CHECK(site.request(AddSchedule{record}).error().code == Errc::invalid_argument);
}

TEST_CASE("queued runs take turns after their schedule is removed") {
  Site site;
  site.must(AddSchedule{Site::hourly(Overlap::queue)});
  const std::string first = site.run_by_hand();
  const std::string second = site.run_by_hand();
  const std::string third = site.run_by_hand();
  site.made.erase(site.made.keys.schedule("n"));
  site.plan();
  CHECK(site.phase(second) == Phase::pending);
  CHECK(Waiting(site.made.picture).why(second) == "waiting for " + first + ", another run of its schedule");
  site.finish(first, Phase::succeeded);
  CHECK(site.phase(second) == Phase::running);
  CHECK(site.phase(third) == Phase::pending);
}

TEST_CASE("a run stays unfinished until the last elements of its array are added") {
  Site site;
  ScheduleRecord record = Site::hourly();
  record.job.count = 250;
  site.stop_leader();
  site.must(AddSchedule{record});
  const std::string run = site.run_by_hand();
  JobRecord done;
  done.phase = Phase::succeeded;
  for (std::uint64_t index = 0; index < 250; ++index) site.made.job(element_of(run, index), done);
  CHECK(runs_of(site.made.picture, "n").finished.size() == 1);
  for (std::uint64_t index = 200; index < 250; ++index) site.made.erase(site.made.keys.job(element_of(run, index)));
  CHECK(runs_of(site.made.picture, "n").unfinished.size() == 1);
  CHECK_FALSE(site.request(RunSchedule()).has_value());
}

TEST_CASE("a finished run leaves the indexes that a round reads, and returns when it is retried") {
  Site site;
  const Picture& picture = site.made.picture;
  site.must(AddSchedule{Site::hourly()});
  const std::string run = site.run_by_hand();
  CHECK(picture.unfinished.contains(run));
  site.finish(run, Phase::dead);
  CHECK(picture.unfinished.empty());
  CHECK(runs_of(picture, "n").finished.empty());
  site.made.job(run, JobRecord());
  CHECK(picture.finished_runs.empty());
  CHECK(runs_of(picture, "n").unfinished.size() == 1);
  site.finish(run, Phase::succeeded);
  CHECK(picture.history_of("n").runs.at(0).result == RunResult::succeeded);
  site.made.erase(site.made.keys.job(run));
  CHECK(picture.finished_runs.empty());
}

TEST_CASE("a summary counts a month of missed minutes without searching for each") {
  Site site;
  ScheduleRecord record = Site::hourly();
  record.cron = "* * * * *";
  site.stop_leader();
  site.must(AddSchedule{record});
  site.pass_seconds(std::int64_t{29} * 24 * 3600);
  std::uint64_t lookups = 0;
  const OffsetAt counting = [&](std::int64_t) {
    ++lookups;
    return std::int64_t{0};
  };
  const ZoneOf zones = [&](const std::string&) { return std::optional(counting); };
  const ScheduleSummary summary = summarize(site.made.picture, "n", zones, site.now_ms);
  CHECK(summary.history.missed_for(MissCause::no_scheduler) + summary.overdue == 29 * 24 * 60);
  CHECK(lookups < 5000);
}

TEST_CASE("the times between two instants are those that next() finds, also when clocks change") {
  for (const test_zones::Zone& zone : test_zones::zones())
    for (const auto& change : zone.changes)
      for (const char* const text : {"*/20 * * * *", "0,15,45 1-3 * * *", "30 2 * * 0", "50 23 * * *"}) {
        CAPTURE(zone.name, change.at, text);
        const Cron cron = *Cron::parse(text);
        const OffsetAt offset = zone.function();
        const std::int64_t after = change.at - 300'000;
        const std::int64_t until = change.at + 270'000;
        std::vector<std::int64_t> expected;
        for (auto at = cron.next(after, offset); at && *at <= until; at = cron.next(*at, offset)) expected.push_back(*at);
        CHECK(cron.between(after, until, offset) == expected);
      }
}

TEST_CASE("a history outlives its jobs, but not its schedule") {
  Settings settings;
  settings.history_max = settings.schedule_runs_kept = 0;
  Site site(settings);
  site.must(AddSchedule{Site::hourly()});
  site.pass_minutes(30);
  site.finish(one_oclock, Phase::dead, "exit code 5");
  CHECK(site.made.picture.jobs.empty());
  CHECK(site.summary().runs.at(0).reason == "exit code 5");
  const std::string stored = to_json(site.record());
  site.made.erase(site.made.keys.schedule("n"));  // 0.1.0 left the history behind
  site.made.put(site.made.keys.schedule("n"), stored);
  CHECK(site.summary().runs.empty());
}

}  // namespace conclave::scheduler
