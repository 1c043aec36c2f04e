#include "site.hpp"

namespace conclave::scheduler {

TEST_CASE("a schedule says why it misses runs until it runs again") {
  test::Site site;
  site.must(AddSchedule{test::Site::hourly(), false});
  SECTION("its last run is still running") {
    site.pass_minutes(89);
    CHECK(site.summary().why_missed.empty());
    site.pass_minutes(2);
    CHECK(site.summary().why_missed == "skipped: " + site.record().last_run + " was still running");
  }
  SECTION("the agents are busy") {
    Spec large = test::spec("large");
    large.resources.slots = 8;
    site.made.submit(large);
    site.pass_minutes(91);
    CHECK(site.summary().why_missed == site.record().last_run + " has not started: waiting for a free agent");
    site.finish("large", Phase::succeeded);
  }
  SECTION("no scheduler was running") {
    site.stop_leader();
    site.pass_minutes(40);
    site.elect();
    site.plan();
    CHECK(site.summary().why_missed == "no scheduler was running: 1 skipped");
    site.pass_minutes(50);
  }
  site.finish(site.record().last_run, Phase::succeeded);
  CHECK(site.summary().why_missed.empty());
}

TEST_CASE("the times of a pause are no problem") {
  test::Site site;
  site.must(AddSchedule{test::Site::hourly(), false});
  site.must(PauseSchedule());
  site.pass_minutes(100);
  site.must(ResumeSchedule());
  CHECK(site.missed(MissCause::paused) == 2);
  CHECK(site.summary().why_missed.empty());
}

}  // namespace conclave::scheduler
