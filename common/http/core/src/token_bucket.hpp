#pragma once

#include <algorithm>
#include <cstddef>

#include "conclave/base/time.hpp"

namespace conclave::http {

/// Lets so many things happen at once, and so many a second after that.
class TokenBucket {
 public:
  TokenBucket(std::size_t at_once, std::size_t per_second)
      : at_once_(static_cast<double>(at_once)), per_second_(static_cast<double>(per_second)), left_(at_once_) {}

  /// False if it is one too many.
  [[nodiscard]] bool take(Instant now) {
    const double passed = std::chrono::duration<double>(now - filled_).count();
    filled_ = now;
    left_ = std::min(at_once_, left_ + passed * per_second_);
    if (left_ < 1) return false;
    left_ -= 1;
    return true;
  }

 private:
  double at_once_;
  double per_second_;
  double left_;
  Instant filled_{};
};

}  // namespace conclave::http
