#include "conclave/locksmith_core/safeguards.hpp"

#include "conclave/locksmith_core/probation.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::locksmith::test {

namespace {

using enum Check::Outcome;

/// `legacy` has never passed.
Checks web_is(Check::Outcome outcome) { return {Check{"legacy", failed, "legacy fails"}, Check{"web", outcome, "web fails"}}; }

struct Rebooted {
  Rebooted() { after(seconds(0), web_is(passed)); }
  const std::string& after(Duration time, const Checks& checks, bool connected = true) {
    state = probation.record(state, checks, connected, now += time);
    return state.regression;
  }
  Probation probation{seconds(30)};
  Safeguards state = probation.begin(record_baseline({}, web_is(passed), false));
  Instant now{};
};

}  // namespace

TEST_CASE_METHOD(Rebooted, "only what passed before a recent drain can regress") {
  CHECK(state.regression.empty());
  SECTION("it fails") { CHECK(after(seconds(60), web_is(failed)) == "web fails"); }
  SECTION("it is missing") { CHECK(after(seconds(60), {}) == "web existed before the reboot, but is missing now"); }
  SECTION("it was not run") { CHECK(after(seconds(60), web_is(skipped)).empty()); }
  SECTION("the probation is over") { CHECK(after(probation_time, web_is(failed)).empty()); }
}

TEST_CASE_METHOD(Rebooted, "a regression outlasts the probation, another reboot and a brief recovery") {
  after(seconds(1), web_is(failed));
  state = probation.begin(record_baseline(state, web_is(failed), true));
  for (int round = 0; round < 400; ++round) REQUIRE(after(seconds(20), web_is(round % 3 == 0 ? failed : passed)) == "web fails");
  after(seconds(0), web_is(passed));
  CHECK(after(seconds(30), web_is(passed)).empty());
  CHECK(state.on_probation);
}

TEST_CASE_METHOD(Rebooted, "an unknown result is a regression only if it lasts while the cluster is reachable") {
  for (int round = 0; round < 3; ++round) CHECK(after(unknown_time_max, web_is(unknown), false).empty());
  CHECK(after(seconds(1), web_is(unknown)).empty());
  CHECK(after(unknown_time_max, web_is(unknown)) == "web fails");
}

TEST_CASE_METHOD(Rebooted, "an accepted failure counts again once it has passed before a drain") {
  after(seconds(1), web_is(failed));
  state = accept_failures(state, web_is(failed));
  CHECK(after(seconds(1), web_is(failed)).empty());
  CHECK(!first_problem(state, web_is(failed)));
  state = record_baseline(state, web_is(passed), false);
  CHECK(after(seconds(1), web_is(failed)) == "web fails");
}

TEST_CASE_METHOD(Rebooted, "passing checks make up for one crash, but not for two") {
  CHECK(record_boot(state, "after a clean stop") == state);
  state.watched_boot = "1";
  CHECK(record_boot(state, "1") == state);
  state = record_boot(state, "2");
  CHECK(after(seconds(1), web_is(passed)) == "crashed and restarted");
  CHECK(after(seconds(30), web_is(passed)).empty());
  state = record_boot(state, "3");
  after(seconds(1), web_is(passed));
  CHECK(after(probation_time, web_is(passed)) == "crashed and restarted more than once");
  state = accept_failures(state, web_is(passed));
  CHECK(after(seconds(1), web_is(failed)) == "web fails");
}

TEST_CASE("without a baseline, as version 0.4.0 leaves a machine, every check counts") {
  const Safeguards state = decode_safeguards(R"({"cluster":1,"on_probation":true,"regression":""})").value();
  CHECK(first_regression(state, web_is(failed)).value().detail == "legacy fails; web fails");
  CHECK(first_regression(record_baseline(state, web_is(passed), true), web_is(passed)));
}

TEST_CASE("safeguards are read as they were written, and damage is an error") {
  const Safeguards state{ClusterId(~std::uint64_t{0}), true, "web \"fails\"", std::set<std::string>{"a"}, {"b"}, true, "boot", 2};
  CHECK(!decode_safeguards(R"({"cluster":1,"on_probation":true,"regression":"","baseline":[1]})"));
  CHECK(decode_safeguards(encode(state)).value() == state);
  for (const char* const text : {"", "[]", "{}", R"({"cluster":-1,"on_probation":true,"regression":""})"})
    CHECK(!decode_safeguards(text));
}

}  // namespace conclave::locksmith::test
