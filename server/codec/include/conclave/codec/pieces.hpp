#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::codec {

/// Splits a stream that arrives in pieces of any size into parts, which may span pieces. Buffers at most one part.
class Pieces {
 public:
  /// `take` gets the available bytes and returns the size of the first part, or zero if it needs more. Its error ends the reading.
  template <class Take>
  [[nodiscard]] Result<void> feed(ByteView piece, Take&& take) {
    // Complete parts are read in place; only an incomplete last part is copied.
    const bool joined = !rest_.empty();
    if (joined) rest_.append(piece);
    ByteView bytes = joined ? ByteView(rest_) : piece;
    while (!bytes.empty()) {
      const Result<std::size_t> taken = take(bytes);
      if (!taken) return fail(taken.error());
      if (*taken == 0) break;
      bytes.remove_prefix(*taken);
    }
    if (joined)
      rest_.erase(0, rest_.size() - bytes.size());
    else
      rest_.assign(bytes);
    return {};
  }
  /// Whether an incomplete part is buffered.
  [[nodiscard]] bool within_part() const { return !rest_.empty(); }

 private:
  std::string rest_;
};

}  // namespace conclave::codec
