#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "conclave/base/log_sink.hpp"
#include "conclave/engine/types.hpp"

namespace conclave::engine {

/// Compares this member's time of day with that of its peers (decision 0315). A peer reads its clock after the probe was sent and
/// before the echo arrives, so only a reading outside that interval shows a difference. A delay can hide one, but never cause one.
class ClockComparison {
 public:
  explicit ClockComparison(LogSink& log) : log_(log) {}

  struct Now {
    Instant monotonic;
    std::int64_t wall_millis = 0;
  };
  [[nodiscard]] bool is_due(Instant now) const { return now >= next_round_; }
  /// Evaluates the echoes so far. The caller then sends the next probes.
  void begin_round(Now now);
  void on_echo(MemberId from, const LatencyProbe& echo, Now now);

  /// This clock differs from those of most peers that could be compared.
  [[nodiscard]] bool is_skewed() const { return skewed_; }
  /// At some time since the start, this clock was skewed or was set back.
  [[nodiscard]] bool was_wrong() const { return was_wrong_; }
  /// As ReplyHeader::median_clock. A step of one clock does not move it, even before the step is noticed.
  [[nodiscard]] milliseconds median() const { return median_; }

 private:
  struct Sample {
    milliseconds ahead;  // how far this member's clock is certainly ahead of the peer's; negative: behind
    milliseconds clock;  // the peer's time of day minus this member's monotonic clock
    std::uint64_t round = 0;
  };
  void update_alarm();

  LogSink& log_;
  std::map<MemberId, Sample> samples_;
  std::uint64_t round_ = 0;
  Instant next_round_{};
  std::optional<milliseconds> own_clock_;  // as Sample::clock, in the last round
  milliseconds median_{};
  bool skewed_ = false;
  bool was_wrong_ = false;
};

}  // namespace conclave::engine
