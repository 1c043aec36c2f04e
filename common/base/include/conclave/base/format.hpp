#pragma once

#include <chrono>
#include <cstdint>
#include <format>
#include <string>
#include <string_view>

/// std::format, compiled once. A direct call would add 2 s and 100 KB to every unit that has one.
namespace conclave {

[[nodiscard]] std::string format_arguments(std::string_view pattern, std::format_args arguments);

/// Like std::format. Use format_utc() for times, whose formatter would be compiled into the caller.
template <class... Arguments>
[[nodiscard]] std::string formatted(std::format_string<const Arguments&...> pattern, const Arguments&... arguments) {
  return format_arguments(pattern.get(), std::make_format_args(arguments...));
}

/// Prints a time in UTC by a constant pattern such as "{:%FT%TZ}". `Precision` gives the decimals of the seconds, and can be
/// seconds, milliseconds or microseconds.
template <class Precision>
[[nodiscard]] std::string format_utc(std::string_view pattern, std::chrono::sys_time<Precision> time);
/// The same, rounded down to the second.
[[nodiscard]] std::string format_utc(std::string_view pattern, std::int64_t millis_since_1970);

}  // namespace conclave
