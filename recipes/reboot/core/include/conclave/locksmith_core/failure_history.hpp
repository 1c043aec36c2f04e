#pragma once

#include <bitset>
#include <optional>
#include <string>

#include "conclave/base/time.hpp"

namespace conclave::locksmith {

/// Tells a failure that counts from the noise of an ordinary fleet, such as a lost probe or the restart of a service.
/// Each `hold` is the setting `health-hold`.
class FailureHistory {
 public:
  void record_pass(Instant now, Duration hold);
  /// Returns whether the failure counts: it has lasted for `hold` and three runs, or it keeps returning.
  [[nodiscard]] bool record_failure(const std::string& detail, Instant now, Duration hold);

  [[nodiscard]] bool has_passed() const { return has_passed_; }
  [[nodiscard]] bool is_failing() const { return streak_ != 0; }
  /// As in a crash loop. It stays so between two crashes.
  [[nodiscard]] bool keeps_returning() const;
  /// A run has failed, and the checks have not passed for `hold` since.
  [[nodiscard]] bool is_in_doubt() const { return doubts_ != 0; }
  /// What began the doubt, once a second run has failed; otherwise empty. In a large group some machine always has one failed run.
  [[nodiscard]] std::string suspect() const { return doubts_ > 1 ? first_detail_ : ""; }

 private:
  std::bitset<120> recent_;  ///< one bit for each run: it failed, and was among the first three in a row that did
  std::size_t streak_ = 0;   ///< failed runs in a row
  std::size_t doubts_ = 0;   ///< failed runs since the doubt began
  Instant changed_{};        ///< the first of the latest runs that all failed, or all passed
  std::string first_detail_;
  bool has_passed_ = false;
};

}  // namespace conclave::locksmith
