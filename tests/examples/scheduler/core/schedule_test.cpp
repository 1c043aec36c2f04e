#include "conclave/scheduler_core/schedule.hpp"

#include <deque>

#include "conclave/test/catch.hpp"
#include "pictures.hpp"
#include "zones.hpp"

namespace conclave::scheduler {

using test::all_of;
using test::Made;
using test_zones::year_begin;
using test_zones::year_seconds;

namespace {

ScheduleRecord schedule(std::string cron, std::int64_t since, Overlap overlap = Overlap::skip, CatchUp catch_up = CatchUp::none) {
  ScheduleRecord record;
  record.cron = std::move(cron);
  record.job = test::spec("");
  record.overlap = overlap;
  record.catch_up = catch_up;
  record.done_ms = since * 1000;
  return record;
}

/// A year in which leaders come and go, clocks are set, and runs take their time.
class Year {
 public:
  Year(const test_zones::Zone& zone, std::uint64_t seed) : zone_(zone), prng_(seed), planner_(make_planner()) {}

  void keep(const std::string& name, ScheduleRecord record) { made_.put(made_.keys.schedule(name), to_json(record)); }
  void run() {
    for (now_ = year_begin; now_ < year_begin + year_seconds; now_ += 240) {
      if (prng_.chance(1, 300)) planner_ = make_planner();
      if (prng_.chance(1, 300)) skew_ = static_cast<std::int64_t>(prng_.below(7200)) - 3600;  // somebody sets the clock
      if (skew_ != 0 && prng_.chance(1, 10)) skew_ = 0;
      for (const Decision& decision : planner_.plan(made_.picture, Instant(seconds(now_ - year_begin)), (now_ + skew_) * 1000))
        if (const auto* tick = std::get_if<ScheduleChange>(&decision); tick != nullptr && prng_.chance(9, 10)) carry_out(*tick);
    }
  }
  std::vector<std::int64_t> started;  ///< the times that runs stand for

 private:
  Planner make_planner() {
    return Planner(Settings(), Instant(), prng_.next(), [this](const std::string&) { return std::optional(zone_.function()); });
  }
  void carry_out(const ScheduleChange& tick) {
    made_.put(made_.keys.schedule(tick.schedule), to_json(tick.record));
    made_.put(made_.keys.history(tick.schedule), to_json(tick.history));
    if (!tick.run || made_.picture.specs.contains(tick.run->id)) return;
    started.push_back(std::stoll(tick.run->env.at("CONCLAVE_SCHEDULED")));
    made_.put(made_.keys.spec(tick.run->id), to_json(*tick.run));
    JobRecord done;
    done.phase = Phase::succeeded;
    made_.job(tick.run->id, done);
    runs_.push_back(tick.run->id);
    if (runs_.size() < 10) return;
    made_.erase(made_.keys.job(runs_.front()));  // history is forgotten some day
    made_.erase(made_.keys.spec(runs_.front()));
    runs_.pop_front();
  }

  test_zones::Zone zone_;
  Prng prng_;
  Made made_;
  std::int64_t now_ = year_begin;
  std::int64_t skew_ = 0;
  std::deque<std::string> runs_;
  Planner planner_;
};

}  // namespace

TEST_CASE("a schedule is read as it was written") {
  ScheduleRecord record = schedule("0 2 * * 1-5", 5, Overlap::queue, CatchUp::all);
  record.time_zone = "Europe/Berlin";
  record.paused = true;
  record.waiting = {1, 2};
  record.last_run = "n-1";
  record.notes = {{7, "left out", MissCause::paused, 9, 2}};
  record.job.id = "";
  const auto read = schedule_from_json(to_json(record));
  REQUIRE(read.has_value());
  CHECK(*read == record);
  CHECK_FALSE(schedule_from_json("{}").has_value());
  record.cron = "no cron";
  CHECK_FALSE(schedule_from_json(to_json(record)).has_value());
}

TEST_CASE("a stored note without a cause gets its cause from its text") {
  const auto read = schedule_from_json(R"({"cron": "@daily", "job": {"command": ["true"]}, "notes": [
      {"at_ms": 5, "what": "no scheduler was running: 4 skipped"}, {"at_ms": 6, "what": "skipped: n-1 was still running"}]})");
  REQUIRE(read.has_value());
  CHECK(read->notes.at(0).cause == MissCause::no_scheduler);
  CHECK(read->notes.at(1).cause == MissCause::overlap);
  CHECK(read->notes.at(1).last_ms == 6);
}

TEST_CASE("in a year each time has one run, whoever leads and however clocks are set, in three time zones") {
  for (const test_zones::Zone& zone : test_zones::zones()) {
    const auto cron = Cron::parse("30 2,14 * * *");
    std::vector<std::int64_t> expected;
    for (auto time = cron->next(year_begin, zone.function()); time && *time < year_begin + year_seconds - 7200;
         time = cron->next(*time, zone.function()))
      expected.push_back(*time);
    Year year(zone, 5);
    year.keep("n", schedule("30 2,14 * * *", year_begin, Overlap::queue, CatchUp::all));
    year.run();
    std::vector<std::int64_t> started = year.started;
    while (!started.empty() && started.back() >= year_begin + year_seconds - 7200) started.pop_back();
    CHECK(started == expected);
  }
}

}  // namespace conclave::scheduler
