#pragma once

#include <chrono>
#include <string>

#include "conclave/base/result.hpp"

/// Parsing and formatting of wall-clock times.
namespace conclave::backup {

using TimeOfDay = std::chrono::sys_time<std::chrono::milliseconds>;

[[nodiscard]] TimeOfDay time_now();
/// "2026-03-01T12:30:05Z", with milliseconds if there are any.
[[nodiscard]] std::string text_of_time(TimeOfDay time);
/// Reads a point in time:
/// - RFC 3339 and ISO 8601, with 'T' or a space; seconds, their fraction and the whole time of day may be left out;
/// - the output of `date` in the C locale, of `date -R` and of systemd, and "@SECONDS" since 1970;
/// - "now", and a duration with units ("10m", "1h30m ago") for that long before `now`.
///
/// Without a zone the time is local. Fractions are cut to milliseconds. invalid_argument: anything else, a date that does not
/// exist, or a local time that a change of the clocks skips or repeats.
[[nodiscard]] Result<TimeOfDay> parse_time(const std::string& text, TimeOfDay now = time_now());

}  // namespace conclave::backup
