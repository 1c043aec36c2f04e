#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace conclave::discovery {

enum class Health : std::uint8_t { unknown, passing, failing };

/// The numbers of consecutive results that change a check's health.
struct Thresholds {
  std::uint64_t failures = 2;
  std::uint64_t successes = 1;
  bool operator==(const Thresholds&) const = default;
};

/// The health of one check, debounced by its thresholds.
class CheckState {
 public:
  explicit CheckState(Thresholds thresholds) : thresholds_(thresholds) {}
  /// Records a result. Returns true if the health changed.
  bool note(bool passed);
  [[nodiscard]] Health health() const { return health_; }
  [[nodiscard]] Thresholds thresholds() const { return thresholds_; }

 private:
  Thresholds thresholds_;
  Health health_ = Health::unknown;
  bool last_ = false;
  std::uint64_t in_a_row_ = 0;
};

/// A service is healthy if all its checks pass. Returns nothing while no check fails and some have no result yet.
[[nodiscard]] std::optional<bool> verdict(const std::vector<CheckState>& checks);

}  // namespace conclave::discovery
