#include "conclave/base/prng.hpp"
#include "conclave/rollout/checks.hpp"
#include "conclave/rollout/next_restart.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::rollout {
namespace {

/// Pods whose readiness lags behind their members, with votes in any of them, and crashes during the update.
class SimulatedRelease {
 public:
  SimulatedRelease(std::uint64_t seed, bool template_starts) : prng_(seed), template_starts_(template_starts) {
    const std::size_t voters = prng_.chance(1, 2) ? 3 : 5;
    for (const std::string& name : PodSet{"c", voters + prng_.below(4)}.pod_names())
      states_.push_back({{.name = name, .outdated = true}, states_.size() < voters});
  }

  void tick(bool with_faults) {
    if (with_faults && prng_.chance(1, 12)) any().down_for = 1 + prng_.below(8);
    if (with_faults && std::ranges::all_of(states_, [&](const State& state) { return is_up(state); }))
      std::swap(any().votes, any().votes);
    const Observation seen = observe();
    context_.outage = seen.any_ready() ? Duration() : context_.outage + seconds(2);
    const RestartStep step = next_restart(seen, context_);
    for (State& state : states_) {
      if (state.pod.name != step.pod) continue;
      // A voter that serves goes down only beside members that all serve.
      if (state.votes && is_up(state) && has_quorum())
        REQUIRE(std::ranges::all_of(states_, [&](const State& other) { return is_up(other); }));
      state.pod = {.name = step.pod, .started = false, .ready = false, .settled = false};
      state.down_for = 2 + prng_.below(4);
    }
    for (State& state : states_) state.down_for -= std::min<std::uint64_t>(state.down_for, 1);
  }

  [[nodiscard]] std::size_t size() const { return states_.size(); }
  [[nodiscard]] std::size_t updated() const {
    return static_cast<std::size_t>(std::ranges::count_if(states_, [](const State& state) { return !state.pod.outdated; }));
  }

 private:
  struct State {
    Pod pod;
    bool votes;
    std::uint64_t down_for = 0;
  };

  State& any() { return states_[prng_.below(states_.size())]; }
  [[nodiscard]] bool is_up(const State& state) const { return state.down_for == 0 && (state.pod.outdated || template_starts_); }
  [[nodiscard]] bool has_quorum() const {
    return 2 * std::ranges::count_if(states_, [&](const State& state) { return state.votes && is_up(state); }) >
           std::ranges::count_if(states_, &State::votes);
  }

  Observation observe() {
    Observation seen;
    for (State& state : states_) {
      state.pod.started = is_up(state);
      if (prng_.chance(1, 3)) state.pod.ready = state.pod.settled = is_up(state) && has_quorum();
      seen.pods.push_back(state.pod);
      if (has_quorum()) seen.members.push_back({state.pod.name, state.votes, is_up(state) ? "" : "down"});
    }
    return seen;
  }

  Prng prng_;
  bool template_starts_;
  std::vector<State> states_;
  RestartContext context_;
};

Observation three_serving() {
  return {.sets = {{"c", 3, "old"}}, .pods = {{"c-0"}, {"c-1"}, {"c-2"}}, .members = {{"c-0"}, {"c-1"}, {"c-2"}}, .leader = "c-2"};
}

Values with_members(std::size_t count, const std::string& checksum) {
  return {{{"c", count, checksum}, {"c-spare"}, {"c-replica"}}};
}

TEST_CASE("an update stops no voter beside a member that is down, and ends; a template that cannot start reaches one pod") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    const bool starts = seed % 4 != 0;
    SimulatedRelease release(seed, starts);
    for (int tick = 0; tick < 300; ++tick) release.tick(tick < 80);
    REQUIRE(release.updated() == (starts ? release.size() : 1));
  }
}

TEST_CASE("the leader restarts last, and each pod waits for the names of the one before") {
  Observation seen = three_serving();
  for (Pod& pod : seen.pods) pod.outdated = true;
  CHECK(next_restart(seen, {}).pod == "c-1");
  seen.pods[1] = {.name = "c-1", .settled = false};
  CHECK(next_restart(seen, {}).pod.empty());
  seen.pods[1].settled = true;
  CHECK(next_restart(seen, {}).pod == "c-0");
}

TEST_CASE("a lost node holds an update back, unless downtime is allowed") {
  Observation seen = three_serving();
  seen.pods[0] = {.name = "c-0", .ready = false, .settled = false, .node_lost = true};
  seen.members[0].problem = "timeout";
  CHECK(refusal(with_members(5, "old"), seen).empty());
  CHECK(refusal(with_members(3, "new"), seen).starts_with("the node of c-0 is down"));
  CHECK(refusal(with_members(1, "old"), seen).starts_with("c-0 is down"));
  for (Pod& pod : seen.pods) pod.outdated = true;
  CHECK(next_restart(seen, {}).pod.empty());
  CHECK(next_restart(seen, {.allow_downtime = true}).pod == "c-1");
}

TEST_CASE("a cluster that is down takes a repair, but loses no member") {
  Observation seen = three_serving();
  CHECK(unfinished(with_members(3, "old"), seen).empty());
  seen.members.clear();
  for (Pod& pod : seen.pods) pod = {.name = pod.name, .outdated = true, .ready = false};
  CHECK(refusal(with_members(3, "new"), seen).empty());
  CHECK_FALSE(refusal(with_members(1, "new"), seen).empty());
  CHECK_FALSE(unfinished(with_members(3, "old"), seen).empty());
  CHECK(next_restart(seen, {}).pod.empty());
  CHECK_FALSE(next_restart(seen, {.outage = outage_grace}).pod.empty());
}

TEST_CASE("a spare that never ran holds up neither the repair of a member nor its own removal") {
  Observation seen = three_serving();
  seen.sets.push_back({"c-spare", 1});
  seen.pods.push_back({.name = "c-spare-0", .started = false, .ready = false});
  seen.pods[1] = {.name = "c-1", .outdated = true, .ready = false};
  seen.members[1].problem = "timeout";
  CHECK(next_restart(seen, {}).pod == "c-1");
  CHECK(refusal(with_members(3, "old"), seen).empty());
}

TEST_CASE("only a zone that no installed set lists needs a node") {
  Observation seen;
  seen.sets.push_back({"c", 3, "old", {"a", "b", "c", "d"}});
  CHECK(new_zones({"c", 3, "new", {"a", "b", "c", "d"}}, seen).empty());
  CHECK(new_zones({"c-spare", 1, "new", {"c", "d", "x"}}, seen) == std::vector<std::string>(1, "x"));
}

TEST_CASE("volumes must fit the zones and their even spread") {
  const auto fits = [](const std::string& placed, std::size_t count, const std::vector<std::string>& zones, bool required = true) {
    std::map<std::string, std::string> volumes;
    for (const char zone : placed) volumes.emplace("c-" + std::to_string(volumes.size()), std::string(1, zone));
    return placement_refusal({"c", count, "", zones}, required, volumes, zones.size()).empty();
  };
  CHECK(fits("aab", 3, {"a", "b"}));
  CHECK(fits("aab", 5, {"a", "b", "c"}));
  CHECK(fits("abc", 3, {"a", "b", "c", "d"}));
  CHECK(fits("aaa", 3, {"a", "b", "c"}, false));
  CHECK_FALSE(fits("aab", 3, {"a", "b", "c"}));
  CHECK_FALSE(fits("aabbc", 5, {"a", "b", "c", "d"}));
  CHECK_FALSE(fits("abc", 3, {"a", "b"}, false));
}

}  // namespace
}  // namespace conclave::rollout
