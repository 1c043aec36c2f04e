#pragma once

#include <optional>
#include <string_view>

#include "conclave/locksmith_core/windows.hpp"

namespace conclave::locksmith {

/// Reads a file of the time zone database (TZif of version 2 or later, RFC 8536), for the client library, which does not depend on
/// Abseil. Returns nothing if the file is damaged, counts leap seconds, or gives its yearly changes other than by month and
/// weekday.
[[nodiscard]] std::optional<OffsetAt> parse_zone_file(std::string_view bytes);

}  // namespace conclave::locksmith
