#include "health/clock_comparison.hpp"

#include <limits>

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;

namespace {

struct ComparedClocks {
  static constexpr std::int64_t epoch = 1'800'000'000'000;
  NullLogSink log;
  ClockComparison clocks{log};
  std::int64_t elapsed = 0;
  std::int64_t own_error = 0;

  [[nodiscard]] ClockComparison::Now now() const { return {Instant(milliseconds(elapsed)), epoch + elapsed + own_error}; }
  /// All in milliseconds: the error of each peer's clock, and the delays of the probe and of the echo.
  void round(const std::vector<std::int64_t>& errors, std::int64_t there = 0, std::int64_t back = 0) {
    const std::int64_t sent = now().wall_millis;
    elapsed += there + back;
    for (std::size_t i = 0; i < errors.size(); ++i)
      clocks.on_echo(MemberId(i + 1), {.is_echo = true, .sent_millis = sent, .echo_millis = epoch + elapsed - back + errors[i]},
                     now());
    clocks.begin_round(now());
  }
};

}  // namespace

TEST_CASE("only the member whose clock differs from most has the alarm, and the median stays right") {
  const std::int64_t error = GENERATE(5'001, -5'001, 3'600'000);
  ComparedClocks member;
  member.round({error, 0});
  CHECK(!member.clocks.was_wrong());
  CHECK(member.clocks.median().count() == ComparedClocks::epoch);
  member.own_error = error;
  member.round({0, 0});
  CHECK(member.clocks.is_skewed());
  CHECK(member.clocks.median().count() == ComparedClocks::epoch);
  member.own_error = 0;
  member.round({0, 0});
  CHECK(!member.clocks.is_skewed());
  CHECK(member.clocks.was_wrong());
}

TEST_CASE("no delay raises or ends the clock alarm") {
  const std::int64_t there = GENERATE(0, 1'999, 6'000, 600'000);
  const std::int64_t back = GENERATE(0, 1'999, 6'000, 600'000);
  ComparedClocks member;
  member.round({GENERATE(0, 5'000, -5'000)}, there, back);
  CHECK(!member.clocks.was_wrong());
  member.round({60'000});
  member.round({60'000}, there, back);
  CHECK(member.clocks.is_skewed());
}

TEST_CASE("an echo with no time, or an absurd one, is no clock sample") {
  using Range = std::numeric_limits<std::int64_t>;
  const std::int64_t millis = GENERATE(std::int64_t{0}, Range::min(), Range::max());
  ComparedClocks member;
  member.clocks.on_echo(MemberId(1), {.is_echo = true, .sent_millis = ComparedClocks::epoch, .echo_millis = millis}, member.now());
  member.clocks.on_echo(MemberId(2), {.is_echo = true, .sent_millis = millis, .echo_millis = 1}, member.now());
  member.round({});
  CHECK(!member.clocks.is_skewed());
}

TEST_CASE("the clock of a peer that is gone is forgotten") {
  ComparedClocks member;
  member.round({60'000});
  CHECK(member.clocks.is_skewed());
  CHECK(member.clocks.median().count() == 0);
  for (int i = 0; i < 30; ++i) member.round({});
  CHECK(!member.clocks.is_skewed());
}
