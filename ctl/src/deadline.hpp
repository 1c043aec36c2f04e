#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

#include "conclave/base/time.hpp"

namespace conclave::ctl {

/// The time that is left for a verb that asks again and again until --timeout has passed.
class Deadline {
 public:
  explicit Deadline(milliseconds timeout) : timeout_(timeout) {}

  [[nodiscard]] milliseconds left() const { return timeout_ - std::chrono::duration_cast<milliseconds>(Clock::now() - began_); }
  [[nodiscard]] bool has_passed() const { return left() <= milliseconds(0); }

  /// The timeout of the next request: short enough that one member cannot use up the whole time.
  [[nodiscard]] milliseconds for_request() const { return std::clamp(left(), milliseconds(1), request_max); }

  /// Sleeps briefly. False, without a sleep, if too little time is left for a round whose outcome would mean anything.
  [[nodiscard]] bool pause_for_next_round() const {
    if (left() < pause + round_min) return false;
    std::this_thread::sleep_for(pause);
    return true;
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr milliseconds pause{200};
  static constexpr milliseconds round_min{500};
  static constexpr milliseconds request_max{5000};

  milliseconds timeout_;
  Clock::time_point began_ = Clock::now();
};

}  // namespace conclave::ctl
