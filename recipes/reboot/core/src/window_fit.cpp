#include "conclave/locksmith_core/window_fit.hpp"

#include <algorithm>
#include <utility>

#include "conclave/locksmith_core/duration_text.hpp"

namespace conclave::locksmith {
namespace {
constexpr int skipped_windows_max = 4;
}

void WindowFit::begin(WallMillis now, WallMillis closes) {
  began_ = now;
  closes_ = closes;
}

void WindowFit::call_off(WallMillis now, Revision wish) {
  // A window that closed early was changed by an operator, which says nothing about the drain's duration.
  if (closes_ == 0 || now < closes_) return;
  too_little_ = closes_ - began_;
  wish_ = wish;
  opened_ = 0;
  to_skip_ = std::clamp(to_skip_ * 2, 1, skipped_windows_max);
}

bool WindowFit::allows(WallMillis now, WallMillis closes, Revision wish) const {
  if (too_little_ == 0 || wish != wish_ || closes == 0 || opened_ > to_skip_) return true;
  return closes - now > too_little_ + too_little_ / 10;  // the same window opens a moment earlier or later each time
}

bool WindowFit::try_open(WallMillis now, WallMillis closes, Revision wish) {
  const bool has_just_opened = std::exchange(was_closed_, false);
  if (has_just_opened) ++opened_;
  const bool fits = allows(now, closes, wish);
  needs_longer_ = !fits && (needs_longer_ || has_just_opened);
  return fits;
}

std::string WindowFit::why_not() const {
  const milliseconds seconds_only(too_little_ / 1000 * 1000);
  return "the " + duration_text(seconds_only) +
         " left in the last window were too short to drain the machine; will retry in a longer window or after skipping a few; "
         "to retry sooner, run `locksmithctl need-reboot`";
}

}  // namespace conclave::locksmith
