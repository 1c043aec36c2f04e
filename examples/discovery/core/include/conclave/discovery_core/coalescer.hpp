#pragma once

#include <optional>

#include "conclave/base/time.hpp"

namespace conclave::discovery {

/// Turns a burst of changes into one action. The action is due after `quiet` without a change, or `interval` after the first
/// change, and at most once per `interval`.
class Coalescer {
 public:
  Coalescer(Duration quiet, Duration interval) : quiet_(quiet), interval_(interval) {}
  void note_change(Instant now);
  /// The time of the next action; nothing if there was no change since the last one.
  [[nodiscard]] std::optional<Instant> due() const;
  /// Later changes count towards the next action.
  void note_action(Instant now);

 private:
  Duration quiet_, interval_;
  std::optional<Instant> first_, last_, acted_;
};

}  // namespace conclave::discovery
