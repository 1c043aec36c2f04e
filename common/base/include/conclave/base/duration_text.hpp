#pragma once

#include <string>
#include <string_view>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"

namespace conclave {

/// Reads a duration as people write it, the same for all our programs: seconds ("90", "1.5"), whole numbers with their units
/// ("1h30m", "250ms", "2d"; the largest unit first and none twice), or a clock ("01:30:00", "1:30", and "1-12:00:00" with days).
/// Nothing negative and nothing beyond 200 years. Errors: invalid_argument, saying what is wrong with which text.
[[nodiscard]] Result<milliseconds> parse_duration(std::string_view text);
/// The shortest text with units that parse_duration() reads as `span`; "0s" for none. What is less than a
/// millisecond is left out. Negative spans have a minus sign, for people.
[[nodiscard]] std::string duration_text(Duration span);

}  // namespace conclave
