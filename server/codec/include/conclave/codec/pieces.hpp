#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::codec {

/// Splits a stream that arrives in pieces of any size into parts, which may span pieces. Buffers at most one part.
class Pieces {
 public:
  /// `take` gets the available bytes and returns the size of the first part, or zero if it needs more. Its error ends the reading.
  template <class Take>
  [[nodiscard]] Result<void> feed(ByteView piece, Take&& take) {
    // Complete parts are read in place. A part that began earlier is completed in growing steps, so that little more is copied.
    constexpr std::size_t step_min = 4096;
    while (!rest_.empty() && !piece.empty()) {
      const std::size_t before = rest_.size();
      rest_.append(piece.substr(0, std::max(before, step_min)));
      const Result<std::size_t> taken = take(ByteView(rest_));
      if (!taken) return fail(taken.error());
      CONCLAVE_ASSERT(*taken == 0 || *taken >= before);
      piece.remove_prefix((*taken == 0 ? rest_.size() : *taken) - before);
      if (*taken != 0) rest_.clear();
    }
    while (!piece.empty()) {
      const Result<std::size_t> taken = take(piece);
      if (!taken) return fail(taken.error());
      if (*taken == 0) break;
      piece.remove_prefix(*taken);
    }
    rest_.append(piece);
    return {};
  }
  /// Whether an incomplete part is buffered.
  [[nodiscard]] bool within_part() const { return !rest_.empty(); }

 private:
  std::string rest_;
};

}  // namespace conclave::codec
