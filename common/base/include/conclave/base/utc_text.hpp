#pragma once

#include <cstdint>
#include <string>

namespace conclave {

/// "2026-11-21T06:19:20" in UTC, rounded down to the second. The caller appends a fraction, if it wants one, and the "Z".
[[nodiscard]] std::string utc_text(std::int64_t millis_since_1970, char separator = 'T');

}  // namespace conclave
