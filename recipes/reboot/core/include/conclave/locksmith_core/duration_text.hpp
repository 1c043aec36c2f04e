#pragma once

#include <string_view>

#include "conclave/base/duration_text.hpp"

namespace conclave::locksmith {

/// As conclave::parse_duration(), but nothing beyond a year.
[[nodiscard]] Result<milliseconds> parse_duration(std::string_view text);
using conclave::duration_text;

}  // namespace conclave::locksmith
