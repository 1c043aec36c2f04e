#include "conclave/locksmith_core/safeguards.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::locksmith::test {

TEST_CASE("only an instance that passed before a recent reboot is a regression") {
  Probation probation(seconds(30));
  CHECK(probation.record({}, "web", true, Instant{}).regression.empty());
  const Safeguards rebooted = probation.record(probation.begin({}), "", false, Instant{});
  CHECK(probation.record(rebooted, "web", false, Instant{} + seconds(60)).regression.empty());
  CHECK(probation.record(rebooted, "web", true, Instant{} + seconds(60)).regression == "web");
  CHECK(probation.record(rebooted, "web", true, Instant{} + probation_time) == Safeguards{});
}

TEST_CASE("a regression outlasts the probation, another reboot and a brief recovery") {
  Probation probation(seconds(30));
  Safeguards state = probation.begin(probation.record(probation.begin({}), "web", true, Instant{}));
  Instant now{};
  for (int round = 0; round < 400; ++round) {
    state = probation.record(state, round % 3 == 0 ? "web" : "", false, now += seconds(20));
    REQUIRE(state.regression == "web");
  }
  state = probation.record(state, "", false, now);
  CHECK(probation.record(state, "", false, now + seconds(30)) == Safeguards{.on_probation = true});
}

TEST_CASE("safeguards are read as they were written, and damage is an error") {
  const Safeguards state{ClusterId(~std::uint64_t{0}), true, "web \"fails\""};
  CHECK(decode_safeguards(encode(state)).value() == state);
  for (const char* const text : {"", "[]", "{}", R"({"cluster":-1,"on_probation":true,"regression":""})"})
    CHECK(!decode_safeguards(text));
}

}  // namespace conclave::locksmith::test
