#include "campaign/campaign.hpp"

#include <sys/wait.h>

#include <csignal>
#include <ctime>

#include "campaign/rare_branches.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::sim {
namespace {

void use_processor_for(milliseconds span) {
  const std::clock_t end = std::clock() + span.count() * CLOCKS_PER_SEC / 1000;
  while (std::clock() < end) continue;
}

Campaign campaign_until_failure() {
  Campaign campaign;
  campaign.length = seconds(600);
  campaign.until_failure = true;
  return campaign;
}

}  // namespace

TEST_CASE("a campaign gives a world with cheap seeds as much time as one with costly seeds", "[campaign]") {
  Campaign campaign;
  campaign.worlds = campaign.jobs = 2;
  campaign.length = seconds(1);
  campaign.run_seed = [](std::size_t world, std::uint64_t) {
    use_processor_for(milliseconds(world == 0 ? 1 : 50));
    return true;
  };
  const auto totals = run_campaign(campaign);
  CHECK(totals[0].seeds > totals[1].seeds);
  CHECK(std::chrono::abs(totals[0].processor_time - totals[1].processor_time) < milliseconds(400));
}

TEST_CASE("a campaign names a seed that crashes or hangs", "[campaign]") {
  const int signal = GENERATE(SIGKILL, SIGPROF);
  Campaign campaign = campaign_until_failure();
  campaign.seed_time_max = seconds(1);
  campaign.run_seed = [signal](std::size_t, std::uint64_t seed) {
    if (seed == 3 && signal == SIGKILL) std::raise(SIGKILL);
    if (seed == 3) use_processor_for(seconds(10));
    return seed < 5;
  };
  std::uint64_t crashed = 0;
  campaign.on_crash = [&](std::size_t, std::uint64_t seed, int status) {
    crashed = seed;
    CHECK(WTERMSIG(status) == signal);
  };
  CHECK(run_campaign(campaign)[0].failures == 1);
  CHECK(crashed == 3);
}

TEST_CASE("a campaign counts the rare branches of its children, and knows those that none reached", "[campaign]") {
  Campaign campaign = campaign_until_failure();
  campaign.run_seed = [](std::size_t, std::uint64_t seed) {
    if (seed % 2 == 0) CONCLAVE_RARE_BRANCH("test: an even seed");
    if (seed == 100) CONCLAVE_RARE_BRANCH("test: a seed after the failure");
    return seed < 7;
  };
  CHECK(run_campaign(campaign)[0].seeds == 7);
  CHECK(rare_branch_counts().at("test: an even seed") == 3);
  CHECK(rare_branch_counts().at("test: a seed after the failure") == 0);
}

}  // namespace conclave::sim
