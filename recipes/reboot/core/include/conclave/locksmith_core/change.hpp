#pragma once

#include <optional>
#include <string>

#include "conclave/locksmith_core/run.hpp"

namespace conclave::locksmith {

/// The last action that this machine has begun, and what became of it. It is on the disk before the action starts, so that no crash
/// repeats one.
struct Change {
  Action action{};  ///< `run` is zero if there was none
  Progress progress = Progress::unseen;
  std::string failure{};
  bool is_watched = false;     ///< a regression is blamed on it
  bool had_regressed = false;  ///< the regression is older than the action, which may be its fix
  bool operator==(const Change&) const = default;
};

/// What the machine is like now.
struct ChangeFacts {
  std::string regression{};
  bool is_stuck = false;
  bool is_proving = false;  ///< the attempt with the action has not ended
  bool on_probation = false;
  bool on_trial = false;
};

/// `action` is about to be called.
[[nodiscard]] Change begin_change(Change change, const Action& action, bool has_regressed);
/// The call has ended. `failure` is empty if it has succeeded. A revert is due after a failure of `apply`.
[[nodiscard]] Change end_change(Change change, const std::string& failure);
/// Counts a call that a crash has cut short as a failure.
[[nodiscard]] Change interrupt_change(Change change);
[[nodiscard]] Change follow_change(Change change, const ChangeFacts& facts);
/// An operator has accepted the machine as it is, so nothing is reverted.
[[nodiscard]] Change accept_change(Change change);
[[nodiscard]] std::optional<Action> due_revert(const Change& change);

}  // namespace conclave::locksmith
