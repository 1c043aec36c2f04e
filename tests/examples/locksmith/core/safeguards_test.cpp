#include "conclave/locksmith_core/safeguards.hpp"

#include "conclave/locksmith_core/probation.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::locksmith::test {

namespace {

using enum Check::Outcome;

/// `legacy` has never passed.
Checks web_is(Check::Outcome outcome) { return {Check{"legacy", failed, "legacy fails"}, Check{"web", outcome, "web fails"}}; }

Checks with_command(const std::string& text, Check::Outcome outcome, bool in_maintenance = false) {
  return {Check{.name = "health command '" + text + "'", .outcome = outcome, .detail = text + " fails", .is_command = true},
          Check{.name = "web", .in_maintenance = in_maintenance}};
}

struct Rebooted {
  Rebooted() { after(seconds(0), web_is(passed)); }
  const std::string& after(Duration time, const Checks& checks, bool connected = true) {
    state = probation.record(state, checks, connected, now += time);
    return state.regression;
  }
  const std::string& lasting(const Checks& checks) {
    for (int run = 0; run < 7; ++run) after(seconds(5), checks);
    return state.regression;
  }
  Probation probation{seconds(30)};
  Safeguards state = probation.begin(record_baseline({}, web_is(passed), false));
  Instant now{};
};

}  // namespace

TEST_CASE_METHOD(Rebooted, "only what passed before a recent drain can regress") {
  CHECK(state.regression.empty());
  SECTION("it fails") { CHECK(lasting(web_is(failed)) == "web fails"); }
  SECTION("it is missing") { CHECK(lasting({}) == "web existed before the reboot, but is missing now"); }
  SECTION("it was not run") { CHECK(lasting(web_is(skipped)).empty()); }
  SECTION("the probation is over") {
    after(probation_time, web_is(passed));
    CHECK(lasting(web_is(failed)).empty());
  }
}

TEST_CASE_METHOD(Rebooted, "brief failures only hold back the report, and do not lengthen the probation") {
  const int length = GENERATE(1, 6);
  for (int run = 1; run <= 720; ++run) {
    const int since_failure = (run + 50) % 100;
    REQUIRE(after(seconds(5), web_is(since_failure < length ? failed : passed)).empty());
    REQUIRE(probation.can_vouch() == (since_failure >= length + 6));
    REQUIRE(state.on_probation == (run < 720));
  }
}

TEST_CASE_METHOD(Rebooted, "a crash loop is a regression") {
  const auto [period, down, runs] = GENERATE(table<int, int, int>({{2, 1, 19}, {6, 1, 55}, {12, 1, 109}, {36, 3, 109}}));
  for (int run = 0; run < runs; ++run) {
    REQUIRE(state.regression.empty());
    after(seconds(5), web_is(run % period < down ? failed : passed));
    if (period <= 6) REQUIRE_FALSE(probation.can_vouch());
  }
  CHECK(state.regression == "web fails");
  for (int run = 0; run < 10; ++run) REQUIRE(after(seconds(5), web_is(passed)) == "web fails");  // longer than the hold
  for (int run = 10; run < 120; ++run) after(seconds(5), web_is(passed));
  CHECK(state.regression.empty());
}

TEST_CASE_METHOD(Rebooted, "health commands count by their results, and not by their texts") {
  SECTION("recorded now") { state = record_baseline(state, with_command("test -e fit", passed), false); }
  SECTION("recorded by 0.5.0") {
    state =
        decode_safeguards(R"({"cluster":1,"on_probation":true,"regression":"","baseline":["health command 'test -e fit'","web"]})")
            .value();
  }
  CHECK(lasting(web_is(passed)).empty());
  CHECK(!first_problem(state, with_command("test -f fit", passed)));
  CHECK(lasting(with_command("test -f fit", failed)) == "test -f fit fails");
}

TEST_CASE_METHOD(Rebooted, "a health command that failed before the first drain is no regression") {
  const bool is_second_drain = GENERATE(false, true);
  state = record_baseline(state, with_command("probe", failed), is_second_drain);
  CHECK(lasting(with_command("probe", failed)).empty() != is_second_drain);
}

TEST_CASE_METHOD(Rebooted, "a maintenance excuses a health command unless that has failed first") {
  const bool fails_first = GENERATE(false, true);
  after(seconds(5), with_command("probe", fails_first ? failed : passed));
  CHECK(lasting(with_command("probe", failed, true)).empty() != fails_first);
}

TEST_CASE_METHOD(Rebooted, "a regression outlasts the probation, another reboot and a brief recovery") {
  lasting(web_is(failed));
  state = probation.begin(record_baseline(state, web_is(failed), true));
  for (int round = 0; round < 400; ++round) REQUIRE(after(seconds(20), web_is(round % 3 == 0 ? failed : passed)) == "web fails");
  for (int run = 0; run < 120; ++run) REQUIRE(after(seconds(0), web_is(passed)) == "web fails");
  CHECK(after(seconds(30), web_is(passed)).empty());
  CHECK(state.on_probation);
}

TEST_CASE_METHOD(Rebooted, "an unknown result is a regression only if it lasts while the cluster is reachable") {
  for (int round = 0; round < 3; ++round) CHECK(after(unknown_time_max, web_is(unknown), false).empty());
  CHECK(after(seconds(1), web_is(unknown)).empty());
  CHECK(after(unknown_time_max, web_is(unknown)) == "web fails");
}

TEST_CASE_METHOD(Rebooted, "an accepted failure counts again once it has passed before a drain") {
  lasting(web_is(failed));
  state = accept_failures(state, web_is(failed));
  CHECK(lasting(web_is(failed)).empty());
  CHECK(!first_problem(state, web_is(failed)));
  state = record_baseline(state, web_is(passed), false);
  CHECK(lasting(web_is(failed)) == "web fails");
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
  CHECK(lasting(web_is(failed)) == "web fails");
}

TEST_CASE("without a baseline, as version 0.4.0 leaves a machine, every check counts") {
  const Safeguards state = decode_safeguards(R"({"cluster":1,"on_probation":true,"regression":""})").value();
  CHECK(first_regression(state, web_is(failed)).value().detail == "legacy fails; web fails");
  CHECK(first_regression(record_baseline(state, web_is(passed), true), web_is(passed)));
}

TEST_CASE("safeguards are read as they were written, and damage is an error") {
  const Safeguards state{
      ClusterId(~std::uint64_t{0}), true, "web \"fails\"", std::set<std::string>{"a"}, {"b"}, true, "boot", 2, {"c"}};
  CHECK(!decode_safeguards(R"({"cluster":1,"on_probation":true,"regression":"","baseline":[1]})"));
  CHECK(decode_safeguards(encode(state)).value() == state);
  for (const char* const text : {"", "[]", "{}", R"({"cluster":-1,"on_probation":true,"regression":""})"})
    CHECK(!decode_safeguards(text));
}

}  // namespace conclave::locksmith::test
