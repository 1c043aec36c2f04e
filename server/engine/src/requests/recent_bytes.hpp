#pragma once

#include <algorithm>
#include <cstdint>

#include "conclave/base/time.hpp"

namespace conclave::engine {

/// A count of bytes that is halved four times a second, and so tells how many passed in the last quarter to half second.
class RecentBytes {
 public:
  void add(std::uint64_t bytes, Instant now) {
    bytes_ = at(now) + bytes;
    halved_ += (now - halved_) / half_life * half_life;
  }
  [[nodiscard]] std::uint64_t at(Instant now) const {
    return bytes_ >> std::min<std::uint64_t>(static_cast<std::uint64_t>((now - halved_) / half_life), 63);
  }

 private:
  static constexpr Duration half_life = milliseconds(250);

  std::uint64_t bytes_ = 0;
  Instant halved_{};
};

}  // namespace conclave::engine
