#include "conclave/locksmith_core/policy.hpp"

#include "conclave/base/prng.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace std::chrono_literals;

namespace {

std::string why(std::string_view json) {
  const auto policy = parse_policy(json);
  return policy ? "no error" : policy.error().context;
}

Policy some_policy(Prng& prng) {
  Policy policy;
  policy.slots =
      prng.chance(1, 2) ? Amount{Amount::Kind::absolute, prng.below(20)} : Amount{Amount::Kind::percent, prng.between(1, 100)};
  policy.paused = prng.chance(1, 2);
  if (policy.paused) policy.paused_by = "anna \"the\" operator \xc3\xa9";
  if (prng.chance(1, 2)) policy.spacing = milliseconds(prng.between(2000, 86'400'000));
  if (prng.chance(1, 2)) policy.zone = "America/Argentina/Buenos_Aires";
  for (std::uint64_t i = prng.below(4); i > 0; --i) {
    Window window{{}, static_cast<std::uint32_t>(prng.below(1440)), milliseconds(prng.between(1, 7 * 86'400'000))};
    for (std::uint8_t day = 0; day < 7; ++day)
      if (prng.chance(1, 3)) window.days.push_back(static_cast<Weekday>(day));
    policy.windows.push_back(std::move(window));
  }
  if (prng.chance(1, 2)) policy.order = Order::priority;
  if (prng.chance(1, 2)) policy.unhealthy_max = Amount{Amount::Kind::percent, prng.below(101)};
  if (prng.chance(1, 2)) policy.deadline = milliseconds(prng.between(1, 3'600'000));
  if (prng.chance(1, 2)) policy.auto_release = AutoRelease{std::max<milliseconds>(policy.deadline, 2s) + 1s, prng.between(1, 5)};
  return policy;
}

}  // namespace

TEST_CASE("a policy is read as it was written") {
  Prng prng(5);
  for (int round = 0; round < 500; ++round) {
    const Policy policy = some_policy(prng);
    INFO(to_json(policy));
    const auto compact = parse_policy(to_json(policy));
    REQUIRE(compact);
    CHECK(*compact == policy);
    CHECK(parse_policy(to_json(policy, true)) == compact);
  }
}

TEST_CASE("the record of a plain reboot lock is a policy") {
  const auto policy = parse_policy(R"({"slots": 3, "paused": true})");
  REQUIRE(policy);
  CHECK(policy->slots == Amount{Amount::Kind::absolute, 3});
  CHECK(policy->paused);
  CHECK(parse_policy("{}") == Policy{});
}

TEST_CASE("what is wrong with a policy is told with its place") {
  CHECK(why("") == "the policy is not valid JSON");
  CHECK(why("[1]") == "the policy is not a JSON object");
  CHECK(why(R"({"slots": -1})") == "slots: must be a whole number from 0 to 1000");
  CHECK(why(R"({"slots": 1001})") == "slots: must be a whole number from 0 to 1000");
  CHECK(why(R"({"slots": "150%"})") == "slots: '150%' is neither a number from 0 to 1000 nor a percentage such as 20%");
  CHECK(why(R"({"percent": 0})") == "percent: must be a whole number from 1 to 100");
  CHECK(why(R"({"paused": "yes"})") == "paused: must be true or false");
  CHECK(why(R"({"spacing": "1s"})") == "spacing: must be 0s, or from 2s to 24h");
  CHECK(why(R"({"spacing": "soon"})") == "spacing: 'soon' is not a duration such as 1h30m: each unit needs a number before it");
  CHECK(why(R"({"zone": "../../etc/passwd"})") == "zone: '../../etc/passwd' is not a time zone name such as Europe/Berlin");
  CHECK(why(R"({"order": "random"})") == "order: 'random' is neither arrival nor priority");
  CHECK(why(R"({"windows": {}})") == "windows: must be a list");
  CHECK(why(R"({"windows": [{"start": "02:00", "length": "1h"}, {"start": "25:00", "length": "1h"}]})") ==
        "windows[1].start: '25:00' is not a time of day from 00:00 to 23:59");
  CHECK(why(R"({"windows": [{"start": "02:00", "length": "0s"}]})") ==
        "windows[0]: a window's length must be positive and at most a week, not '0s'");
  CHECK(why(R"({"windows": [{"days": ["mon", "mon"], "start": "02:00", "length": "1h"}]})") ==
        "windows[0]: 'mon' appears twice in the days of a window");
  CHECK(why(R"({"windows": [{"start": "02:00", "length": "1h", "zone": "UTC"}]})") ==
        "windows[0].zone: unknown field; expected one of days, start, length");
  CHECK(why(R"({"auto_release": {"after": "1m"}})") ==
        "auto_release.after: must not be shorter than the deadline");
  CHECK(why(R"({"colour": "red"})").starts_with("colour: unknown field"));
  CHECK(why(std::string(policy_bytes_max + 1, ' ')) == "the policy is larger than 64 KiB");
  const auto later = parse_policy(R"({"version": 2, "miracle": true})");
  REQUIRE_FALSE(later);
  CHECK(later.error().code == Errc::unsupported);
}

TEST_CASE("whatever bytes stand for a policy, they are read or refused") {
  Prng prng(11);
  for (int round = 0; round < 3000; ++round) {
    std::string text = to_json(some_policy(prng));
    for (std::uint64_t i = prng.between(1, 5); i > 0; --i) {
      const std::size_t at = prng.below(text.size());
      if (prng.chance(1, 2))
        text[at] = static_cast<char>(prng.below(256));
      else
        text.erase(at, prng.below(10));
      if (text.empty()) text = "{";
    }
    if (const auto policy = parse_policy(text)) CHECK(check(*policy));
  }
}

TEST_CASE("a percentage of the machines gives at least one slot") {
  Policy policy;
  policy.slots = {Amount::Kind::percent, 25};
  CHECK(policy.effective_slots(0) == 1);
  CHECK(policy.effective_slots(3) == 1);
  CHECK(policy.effective_slots(8) == 2);
  CHECK(policy.effective_slots(11) == 2);
  policy.slots = {Amount::Kind::absolute, 0};
  CHECK(policy.effective_slots(8) == 0);
}

TEST_CASE("single fields are changed by name") {
  auto policy = with_field(Policy{}, "windows", "mon,thu 02:00 1h30m; 22:00 6h");
  REQUIRE(policy);
  REQUIRE(policy->windows.size() == 2);
  CHECK(window_text(policy->windows[0]) == "mon,thu 02:00 1h30m");
  CHECK(window_text(policy->windows[1]) == "22:00 6h");
  CHECK(with_field(*policy, "windows", "none")->windows.empty());
  CHECK(with_field(*policy, "slots", "20%")->slots == Amount{Amount::Kind::percent, 20});
  CHECK(with_field(*policy, "auto_release", "2h")->auto_release->after == 2h);
  CHECK(with_field(*policy, "slots", "many").error().context.starts_with("slots: 'many' is neither"));
  CHECK(with_field(*policy, "down_max", "2").error().context == "down_max: set auto_release first");
  CHECK(with_field(*policy, "colour", "red").error().context.starts_with("colour: unknown field"));
}

TEST_CASE("a duration is a year at most") {
  CHECK(*locksmith::parse_duration("1h30m") == 90min);
  CHECK(*locksmith::parse_duration("366d") == 366 * 24h);
  CHECK(locksmith::parse_duration("367d").error().context == "'367d' is longer than a year");
}

TEST_CASE("windows are read as people write them") {
  const auto policy = with_field(Policy{}, "windows", "fri, sat 3:15 1h 15min; 9:00 01:30:00");
  REQUIRE(policy);
  REQUIRE(policy->windows.size() == 2);
  CHECK(window_text(policy->windows[0]) == "fri,sat 03:15 1h15m");
  CHECK(window_text(policy->windows[1]) == "09:00 1h30m");
}

TEST_CASE("a policy that replaces a paused one is paused, even if the old one cannot be read") {
  Policy replacement;
  replacement.slots.number = 3;
  const Policy kept = keep_pause(salvage_policy(R"({"paused": true, "paused_by": "ann", "colour": 1})"), replacement);
  CHECK(kept.paused);
  CHECK(kept.paused_by == "ann");
  CHECK(kept.slots.number == 3);
  CHECK(keep_pause(salvage_policy("{"), replacement) == replacement);
}

TEST_CASE("an amount of the wrong type is told what it may be") {
  CHECK(parse_policy(R"({"slots": null})").error().context == R"(slots: must be a number, or a percentage such as "20%")");
}
