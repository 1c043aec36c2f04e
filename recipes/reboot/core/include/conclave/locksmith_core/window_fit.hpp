#pragma once

#include <string>

#include "conclave/base/ids.hpp"
#include "conclave/locksmith_core/windows.hpp"

namespace conclave::locksmith {

/// Keeps a machine from draining in every window when its windows are too short. An attempt that the end of its window cancelled
/// is retried in a window that leaves clearly more time, or after a new reboot request. Otherwise windows are skipped, with
/// exponential backoff. `closes` is the end of the open window, or zero if that is unknown.
class WindowFit {
 public:
  /// Records the start of a drain.
  void begin(WallMillis now, WallMillis closes);
  /// Records that the attempt was cancelled while the window is closed. `wish` is the reboot request that it served, if any.
  void call_off(WallMillis now, Revision wish);
  [[nodiscard]] bool allows(WallMillis now, WallMillis closes, Revision wish) const;
  /// Records that the window is closed.
  void close() { was_closed_ = true; }
  /// Records that it is open, and returns allows().
  bool try_open(WallMillis now, WallMillis closes, Revision wish);
  /// Not even all of a window is enough.
  [[nodiscard]] bool needs_longer() const { return needs_longer_; }
  /// The status text for a machine that allows() holds back.
  [[nodiscard]] std::string why_not() const;

 private:
  WallMillis began_ = 0;
  WallMillis closes_ = 0;
  WallMillis too_little_ = 0;  ///< the time that the cancelled attempt had; zero if no attempt was cancelled
  Revision wish_;
  int to_skip_ = 0;  ///< windows to skip
  int opened_ = 0;   ///< windows opened since the cancelled attempt
  bool was_closed_ = false;
  bool needs_longer_ = false;
};

}  // namespace conclave::locksmith
