#include "conclave/scheduler_core/retention.hpp"

#include "conclave/test/catch.hpp"
#include "pictures.hpp"
#include "zones.hpp"

namespace conclave::scheduler {
namespace {

using Names = std::vector<std::string>;

constexpr std::int64_t retention_now_ms = test_zones::utc_of(6, 1, 0) * 1000;

/// Finished jobs, added oldest first.
struct Finished : test::Made {
  std::string add(const Spec& spec, std::int64_t minutes_ago, Phase phase = Phase::succeeded) {
    submit(spec);
    JobRecord record;
    record.phase = phase;
    record.changed_ms = retention_now_ms - minutes_ago * 60'000;
    for (const std::string& name : jobs_of(spec)) job(name, record);
    return spec.id;
  }
  std::string run(const std::string& schedule, std::int64_t minutes_ago, Phase phase = Phase::succeeded, std::uint64_t count = 0) {
    ScheduleRecord record;
    record.cron = "* * * * *";
    record.job = test::spec("");
    record.job.count = count;
    const std::string id = add(run_of(schedule, record, retention_now_ms - minutes_ago * 60'000), minutes_ago, phase);
    ScheduleHistory history;
    record_finished(history, picture, runs_of(picture, schedule));
    put(keys.schedule(schedule), to_json(record));
    put(keys.history(schedule), to_json(history));
    return id;
  }
  [[nodiscard]] Names expired(const Retention& retention) const { return expired_specs(picture, retention, retention_now_ms); }
};

}  // namespace

TEST_CASE("a frequent schedule pushes out only its own runs") {
  Finished all;
  all.run("weekly", 9000, Phase::dead);
  all.add(test::spec("report"), 8000);
  for (int i = 0; i < 6; ++i) all.run("hourly", 600 - i * 60);
  Names often;
  for (int i = 0; i < 20; ++i) often.push_back(all.run("often", 20 - i));
  // Each keeps 4; of the other runs, 2 hourly and 16 frequent ones, 7 may stay.
  CHECK(all.expired({1, 7, 4}) == Names(often.begin(), often.begin() + 11));
}

TEST_CASE("submitted jobs stay for a day or until there are too many, and push out no run") {
  Finished all;
  all.run("weekly", 9000, Phase::dead);
  all.add(test::spec("old"), 1500);
  for (const char* const id : {"p", "q", "r"}) all.add(test::spec(id), 1400);
  CHECK(all.expired({4, 0, 4}).empty());
  CHECK(all.expired({1, 10, 4}) == Names{"old"});
  CHECK(all.expired({1, 2, 4}) == Names{"old", "p"});
}

TEST_CASE("a schedule keeps its last runs and its last failure whatever their age, but few large arrays") {
  Finished all;
  const std::string older_failure = all.run("n", 9009, Phase::dead);
  all.run("n", 9008, Phase::dead);
  const std::string success = all.run("n", 9007);
  for (int i = 0; i < 4; ++i) all.run("n", 9004 - i);
  const std::string array = all.run("wide", 5000, Phase::succeeded, 1100);
  all.run("wide", 4000, Phase::succeeded, 1100);
  CHECK(all.expired({1000, 1000, 4}) == Names{older_failure, success, array});
}

TEST_CASE("the last runs of a removed schedule are kept as submitted jobs are") {
  Finished all;
  const std::string first = all.run("n", 9002);
  all.run("n", 9001);
  all.erase(all.keys.schedule("n"));
  CHECK(all.expired({2, 0, 4}).empty());
  CHECK(all.expired({1, 0, 4}) == Names{first});
}

TEST_CASE("an agent drops the files of the schedule with the most runs first") {
  const Names jobs{"rare-20260101T0000Z", "report", "n-20260101T0001Z.3", "n-20260101T0002Z-15", "n-20260101T0003Z"};
  CHECK(crowded_out(jobs, 2) == std::vector<std::size_t>{2, 3});
  CHECK(crowded_out(jobs, 9).size() == jobs.size());
}

}  // namespace conclave::scheduler
