#pragma once

#include <algorithm>
#include <cstdint>

#include "conclave/base/ids.hpp"

/// Where the revisions of a recovered, restored or imported cluster begin, so that it repeats no fencing token of an earlier one.
namespace conclave::engine {

/// The new cluster begins at least this far above every copy that is known.
inline constexpr std::uint64_t revision_margin = 1'000'000'000;

/// The microseconds since 2026, or `lower_bound` if that is more. No cluster writes that fast, so the result also lies above
/// timelines of which no copy is known. `millis` is the wall clock, since 1970.
[[nodiscard]] constexpr Revision first_revision(Revision lower_bound, std::int64_t millis) {
  constexpr std::int64_t epoch_millis = 1'767'225'600'000;
  // A clock that is absurdly far ahead must leave room below 2^53, up to which JSON's numbers are exact.
  constexpr std::int64_t span_millis = (std::int64_t{1} << 52U) / 1000;
  if (millis <= epoch_millis || millis - epoch_millis >= span_millis) return lower_bound;
  return std::max(lower_bound, Revision(static_cast<std::uint64_t>(millis - epoch_millis) * 1000));
}

}  // namespace conclave::engine
