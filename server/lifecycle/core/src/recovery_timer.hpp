#pragma once

#include <optional>
#include <string>
#include <vector>
#include "context.hpp"

namespace conclave::lifecycle {

/// Keeps the deadline of --recover-after, for as long as a member has no leader.
class RecoveryTimer {
 public:
  [[nodiscard]] bool wants_survey(const Context& member);
  /// Orders the recovery once every survey has been sure of it for the whole time.
  void judge(Context& member, const Result<Findings>& findings);

 private:
  void postpone(const Context& member, const std::string& why);

  std::optional<Instant> surveyed_;
  std::optional<Instant> certain_since_;
  std::optional<Instant> postponed_;  // when that was last logged
  std::vector<StateCopy> stored_;     // of the last survey
};

}  // namespace conclave::lifecycle
