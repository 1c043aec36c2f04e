#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "location_reader.hpp"

namespace conclave::restore {

/// Whether the times in a backup can be trusted around one moment (decision 0315).
struct TimeCheck {
  /// The moment has two readings. Each is the first entry that would be left out.
  struct Ambiguity {
    std::string why;
    Index if_ahead;   ///< the clock was ahead until the times go back
    Index if_behind;  ///< it was behind from then on
  };
  std::optional<Ambiguity> ambiguity;
  /// The time of the first entry after the moment, if that time has not come yet on this machine.
  std::optional<std::int64_t> future_millis;
  std::vector<std::string> warnings;
};

/// Reads the log from two snapshots before `millis` to two after it. `snapshot` is the one that the restore would start from.
[[nodiscard]] TimeCheck check_time(const LocationReader& reader, std::int64_t millis, Index snapshot);

[[nodiscard]] std::string moment_text(std::int64_t millis);

}  // namespace conclave::restore
