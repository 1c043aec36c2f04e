#include "conclave/discovery_core/instance_health.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {

void note_at(InstanceHealth& health, int second, const std::string& failure, std::size_t number = 0) {
  health.note(number, failure, Instant(seconds(1000 + second)), "t" + std::to_string(second));
}

}  // namespace

TEST_CASE("an instance that has never passed is reported with its first failure, whatever its thresholds") {
  InstanceHealth health;
  health.set_checks({{.failures = 50, .successes = 2}});
  CHECK(health.report() == HealthReport{});
  note_at(health, 0, "no disk");
  CHECK(health.report() == HealthReport{false, "no disk", "t0 no disk", "t0"});
  note_at(health, 1, "");
  CHECK_FALSE(health.was_ever_healthy());
  note_at(health, 2, "");
  CHECK(health.report() == HealthReport{true, "", "t0 no disk", ""});
  CHECK(health.was_ever_healthy());
}

TEST_CASE("an inherited report stands until the checks reach their thresholds") {
  const HealthReport healthy{true, "", "earlier", ""};
  InstanceHealth health(healthy);
  health.set_checks({{.failures = 2, .successes = 3}});
  note_at(health, 0, "refused");
  CHECK(health.report() == healthy);
  note_at(health, 1, "refused");
  CHECK(health.report() == HealthReport{false, "refused", "t1 refused", ""});

  InstanceHealth next(health.report());
  next.set_checks({{.failures = 2, .successes = 2}});
  note_at(next, 2, "");
  CHECK(next.report() == health.report());
  note_at(next, 3, "");
  CHECK(next.report().is_healthy == true);
}

TEST_CASE("after a drain an instance is healthy only once every check has passed again") {
  InstanceHealth health;
  health.set_checks({{.failures = 50}, {.failures = 50, .successes = 2}});
  for (const std::size_t number : {0U, 1U, 1U}) note_at(health, 0, "", number);
  REQUIRE(health.has_passed());
  health.forget_results();
  note_at(health, 1, "", 0);
  note_at(health, 1, "", 1);
  CHECK_FALSE(health.report().is_healthy.has_value());
  CHECK_FALSE(health.has_passed());
  SECTION("the service is up") {}
  SECTION("it is still starting") {
    note_at(health, 2, "refused", 0);
    CHECK(health.report().is_healthy == false);
    CHECK_FALSE(health.was_ever_healthy());  // so the agent checks it every second
    note_at(health, 3, "", 0);
  }
  note_at(health, 4, "", 1);
  CHECK(health.report().is_healthy == true);
  CHECK(health.has_passed());
}

TEST_CASE("an instance without checks is healthy as soon as its drain ends") {
  InstanceHealth health;
  health.set_checks({});
  health.forget_results();
  CHECK(health.report().is_healthy == true);
}

TEST_CASE("output that changes with every check changes the report about once a minute") {
  InstanceHealth health;
  health.set_checks({{}});
  std::vector<int> changes;
  for (int second = 0; second < 240; ++second) {
    const HealthReport before = health.report();
    note_at(health, second, std::to_string(second) + " s behind");
    if (health.report() != before) changes.push_back(second);
  }
  CHECK(changes == std::vector<int>{0, 5, 15, 35, 75, 135, 195});
  CHECK(health.report().failing == "195 s behind");
}

TEST_CASE("the report names every failing check, and does not change while their errors stay") {
  InstanceHealth health;
  health.set_checks({{}, {}, {}});
  for (int second = 0; second < 200; ++second) {
    note_at(health, second, "a", 0);
    note_at(health, second, "", 1);
    note_at(health, second, "c", 2);
  }
  CHECK(health.report() == HealthReport{false, "a; c", "t5 a; c", "t0"});
  health.set_checks({});
  CHECK(health.report().is_healthy == true);
}
