#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::command_line {

/// How many seconds a zone's clocks are ahead of UTC at a moment (seconds since 1970).
using OffsetAt = std::function<std::int64_t(std::int64_t utc_seconds)>;

/// The zone of this name ("Europe/Berlin", "UTC") in this machine's zone database, or invalid_argument.
[[nodiscard]] Result<OffsetAt> load_zone(const std::string& name);

}  // namespace conclave::command_line
