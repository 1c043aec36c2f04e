#include "conclave/scheduler_core/placement.hpp"
#include "conclave/test/catch.hpp"
#include "site.hpp"

namespace conclave::scheduler {
namespace {

/// Fails the job's attempt as an agent does, and returns that agent.
std::string fail_attempt(test::Site& site, const std::string& job) {
  std::string agent = site.made.picture.assignments.at(job).agent;
  site.finish(job, Phase::failed);
  site.pass_minutes(1);
  return agent;
}

}  // namespace

TEST_CASE("a failing job tries every agent before it returns to one") {
  test::Site site;
  site.made.agent("b", {0, 0, 4});
  site.made.agent("c", {0, 0, 2});
  site.made.submit(test::spec("x"));
  site.plan();
  std::string agents;
  for (int attempt = 0; attempt < 7; ++attempt) agents += fail_attempt(site, "x");
  CHECK(agents == "abcabca");
}

TEST_CASE("a job's record keeps only the latest agents on which it failed") {
  test::Site site;
  for (std::size_t i = 0; i < failed_on_max; ++i) site.made.agent("b" + std::to_string(i), {0, 0, 1});
  site.made.submit(test::spec("x"));
  site.plan();
  std::vector<std::string> agents;
  for (std::size_t i = 0; i <= failed_on_max; ++i) agents.push_back(fail_attempt(site, "x"));
  agents.erase(agents.begin());
  CHECK(site.made.picture.jobs.at("x").record.failed_on == agents);
}

TEST_CASE("an earlier failure counts more than the spread, the health and a needed reboot, but excludes no agent") {
  test::Made made;
  made.agent("broken", {0, 0, 8}, {{"rack", "1"}});
  AgentRecord other;
  other.capacity.slots = 2;
  other.labels = {{"rack", "2"}};
  other.needs_reboot = other.unhealthy = true;
  made.put(made.keys.agent("other"), to_json(other));
  Spec job = test::spec("x");
  job.spread = "rack";
  Placement placement(made.picture);
  for (const char* const chosen : {"other", "other", "broken"}) CHECK(placement.place(job, {"broken"}) == chosen);
}

}  // namespace conclave::scheduler
