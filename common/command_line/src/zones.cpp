#include "conclave/command_line/zones.hpp"

#include <absl/time/time.h>

namespace conclave::command_line {

Result<OffsetAt> load_zone(const std::string& name) {
  absl::TimeZone zone;
  // Names are files below the database's directory: no way leads out of it.
  const bool harmless =
      !name.empty() && name.front() != '/' && name.find("..") == std::string::npos && name.find(':') == std::string::npos;
  if (!harmless || !absl::LoadTimeZone(name, &zone)) {
    // Abseil has "UTC" built in, but reads this zone from a file.
    const bool has_database = absl::LoadTimeZone("Europe/Berlin", &zone);
    return fail(Errc::invalid_argument,
                "'" + name + "' is not a known time zone; " +
                    (has_database ? "use a name such as Europe/Berlin"
                                  : "this machine has no time zone database, so install tzdata or set TZDIR"));
  }
  return OffsetAt([zone](std::int64_t utc_seconds) -> std::int64_t { return zone.At(absl::FromUnixSeconds(utc_seconds)).offset; });
}

}  // namespace conclave::command_line
