#include "conclave/discovery_core/check_state.hpp"
#include "conclave/discovery_core/coalescer.hpp"
#include "conclave/discovery_core/rate_limiter.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {
Instant at(std::int64_t millis) { return Instant(milliseconds(1'000'000 + millis)); }
}  // namespace

TEST_CASE("a check's health changes after enough consecutive results") {
  CheckState check({.failures = 3, .successes = 2});
  CHECK(check.health() == Health::unknown);
  CHECK_FALSE(check.note(true));
  CHECK(check.note(true));
  CHECK(check.health() == Health::passing);
  for (int i = 0; i < 5; ++i) {  // never three in a row
    CHECK_FALSE(check.note(false));
    CHECK_FALSE(check.note(false));
    CHECK_FALSE(check.note(true));
  }
  CHECK(check.health() == Health::passing);
  CHECK_FALSE(check.note(false));
  CHECK_FALSE(check.note(false));
  CHECK(check.note(false));
  CHECK(check.health() == Health::failing);
  CHECK_FALSE(check.note(false));
  CHECK_FALSE(check.note(true));
  CHECK(check.note(true));
  CHECK(check.health() == Health::passing);
}

TEST_CASE("a service is healthy when all checks pass, and unknown until all have a result") {
  std::vector<CheckState> checks;
  CHECK(verdict(checks) == true);
  checks.assign(2, CheckState({.failures = 1, .successes = 1}));
  CHECK(verdict(checks) == std::nullopt);
  checks[0].note(true);
  CHECK(verdict(checks) == std::nullopt);
  checks[1].note(false);
  CHECK(verdict(checks) == false);
  checks[1].note(true);
  CHECK(verdict(checks) == true);
}

TEST_CASE("a burst of changes makes one action, and there are never two in an interval") {
  Coalescer changes(milliseconds(100), milliseconds(1000));
  CHECK(changes.due() == std::nullopt);
  changes.note_change(at(0));
  changes.note_change(at(50));
  CHECK(changes.due() == at(150));
  changes.note_action(at(150));
  CHECK(changes.due() == std::nullopt);
  changes.note_change(at(200));
  CHECK(changes.due() == at(1150));
  changes.note_action(at(1150));
  // Changes that never end do not put it off for ever.
  for (int i = 0; i < 200; ++i) changes.note_change(at(3000 + i * 10));
  CHECK(changes.due() == at(4000));
}

TEST_CASE("a client gets its answers, then truncated ones, then none, and other clients are unaffected") {
  RateLimiter limiter(10, 7);
  std::map<Admission, int> seen;
  for (int i = 0; i < 30; ++i) ++seen[limiter.admit("1234", at(0))];
  CHECK(seen[Admission::answer] == 10);
  CHECK(seen[Admission::truncate] == 10);
  CHECK(seen[Admission::ignore] == 10);
  CHECK(limiter.admit("1235", at(0)) == Admission::answer);
  CHECK(limiter.admit("1234", at(10'000)) == Admission::answer);
  RateLimiter unlimited(0, 7);
  for (int i = 0; i < 1000; ++i) CHECK(unlimited.admit("1234", at(0)) == Admission::answer);
}

TEST_CASE("instance keys follow the layout of the recipes") {
  CHECK(instance_name("/conclave/service/mail/out//a:1") == InstanceName{"mail/out", "a:1"});
  CHECK(key_of({"mail/out", "a:1"}) == "/conclave/service/mail/out//a:1");
  for (const char* const other :
       {"/conclave/service/", "/conclave/service/web", "/conclave/service/web//", "/conclave/lock/web//a", ""})
    CHECK(instance_name(other) == std::nullopt);
}
