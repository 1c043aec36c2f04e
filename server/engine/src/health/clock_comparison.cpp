#include "clock_comparison.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"

namespace conclave::engine {
namespace {

constexpr Duration clock_round = seconds(1);
/// A slower echo says too little about the peer's clock to replace the last sample.
constexpr milliseconds clock_round_trip_max = seconds(2);
constexpr std::uint64_t clock_sample_rounds_max = 30;
/// Keeps arithmetic on a peer's number from overflowing.
constexpr std::int64_t clock_millis_max = std::int64_t{1} << 53U;

milliseconds above_monotonic(std::int64_t wall_millis, Instant now) {
  return milliseconds(wall_millis) - std::chrono::floor<milliseconds>(now.time_since_epoch());
}

}  // namespace

void ClockComparison::on_echo(MemberId from, const LatencyProbe& echo, Now now) {
  CONCLAVE_ASSERT(echo.is_echo);
  if (echo.echo_millis <= 0 || echo.echo_millis > clock_millis_max) return;
  if (echo.sent_millis > now.wall_millis || echo.sent_millis < now.wall_millis - clock_round_trip_max.count()) return;
  const milliseconds ahead(std::clamp(echo.echo_millis, echo.sent_millis, now.wall_millis) - echo.echo_millis);
  samples_[from] = {ahead, above_monotonic(echo.echo_millis, now.monotonic), round_};
}

void ClockComparison::begin_round(Now now) {
  next_round_ = now.monotonic + clock_round;
  ++round_;
  std::erase_if(samples_, [&](const auto& entry) { return round_ - entry.second.round > clock_sample_rounds_max; });
  update_alarm();

  const milliseconds own = above_monotonic(now.wall_millis, now.monotonic);
  was_wrong_ = was_wrong_ || skewed_ || own < own_clock_.value_or(own) - clock_tolerance;
  own_clock_ = own;
  std::vector<milliseconds> clocks{own};
  for (const auto& [peer, sample] : samples_) clocks.push_back(sample.clock);
  std::ranges::sort(clocks);
  median_ = clocks.size() < 3 ? milliseconds(0) : clocks[(clocks.size() - 1) / 2];
}

void ClockComparison::update_alarm() {
  std::vector<milliseconds> differences;
  for (const auto& [peer, sample] : samples_)
    if (std::chrono::abs(sample.ahead) > clock_tolerance) differences.push_back(sample.ahead);
  const bool skewed = 2 * differences.size() > samples_.size();
  if (std::exchange(skewed_, skewed) == skewed) return;
  if (!skewed) return log_.info("clock is no longer known to differ");
  std::string text;
  for (const milliseconds ahead : differences)
    text.append(text.empty() ? "" : ",").append(std::to_string(std::chrono::round<seconds>(ahead).count()));
  log_.warning("clock differs", {{"seconds_ahead_of_peers", text}});
}

}  // namespace conclave::engine
