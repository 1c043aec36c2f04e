#include "conclave/backup/times.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <optional>
#include <set>
#include <string_view>

#include "conclave/base/duration_text.hpp"
#include "conclave/base/format.hpp"

namespace conclave::backup {
namespace {

constexpr std::string_view decimal_digits = "0123456789";
constexpr std::int64_t epoch_seconds_max = 253'402'300'799;  // the end of the year 9999

/// A time as it was written, before its zone is applied.
struct CivilTime {
  std::tm fields{};
  int millis = 0;
  std::string zone;  ///< empty: local
};

std::string without_spaces(std::string_view text) { return std::string(absl::StripAsciiWhitespace({text.data(), text.size()})); }

/// Takes ".5" or ",123456" off the front of `rest`, and gives it in milliseconds.
int take_fraction(std::string_view& rest) {
  if (rest.size() < 2 || (rest[0] != '.' && rest[0] != ',') || decimal_digits.find(rest[1]) == std::string_view::npos) return 0;
  const std::size_t end = std::min(rest.size(), rest.find_first_not_of(decimal_digits, 1));
  int millis = 0;
  for (std::size_t i = 1; i <= 3; ++i) millis = millis * 10 + (i < end ? rest[i] - '0' : 0);
  rest.remove_prefix(end);
  return millis;
}

std::optional<CivilTime> civil_time_in(const std::string& text) {
  // Longer formats come first, because whatever a format leaves is taken for the zone.
  constexpr std::array formats = {"%Y-%m-%dT%H:%M:%S",    "%Y-%m-%dt%H:%M:%S",     "%Y-%m-%d %H:%M:%S", "%Y%m%dT%H%M%S",
                                  "%a %Y-%m-%d %H:%M:%S", "%a, %d %b %Y %H:%M:%S", "%Y-%m-%dT%H:%M",    "%Y-%m-%d %H:%M"};
  for (const std::string_view format : formats) {
    CivilTime time;
    const char* const end = ::strptime(text.c_str(), format.data(), &time.fields);
    if (end == nullptr) continue;
    std::string_view rest = end;
    if (format.ends_with("%S")) time.millis = take_fraction(rest);
    time.zone = without_spaces(rest);
    return time;
  }
  CivilTime time;
  if (const char* end = ::strptime(text.c_str(), "%Y-%m-%d", &time.fields); end != nullptr && *end == '\0') return time;
  // date(1) puts the zone before the year.
  const char* const end = ::strptime(text.c_str(), "%a %b %d %H:%M:%S", &time.fields);
  if (end == nullptr) return std::nullopt;
  const std::string rest(without_spaces(end));
  const std::size_t space = rest.rfind(' ');
  if (space == std::string::npos) return std::nullopt;
  time.zone = rest.substr(0, space);
  const char* const last = ::strptime(rest.c_str() + space, " %Y", &time.fields);
  return last != nullptr && *last == '\0' ? std::optional(time) : std::nullopt;
}

/// Seconds east of Greenwich, if `zone` says so by itself.
std::optional<long> offset_of(const std::string& zone) {
  if (zone == "Z" || zone == "z" || zone == "UTC" || zone == "utc" || zone == "GMT") return 0;
  std::tm fields{};
  const char* const end = ::strptime(zone.c_str(), "%z", &fields);
  if (end == nullptr || *end != '\0' || std::abs(fields.tm_gmtoff) >= 24 * 3600) return std::nullopt;
  return fields.tm_gmtoff;
}

bool same_clock_reading(const std::tm& a, const std::tm& b) {
  return a.tm_year == b.tm_year && a.tm_mon == b.tm_mon && a.tm_mday == b.tm_mday && a.tm_hour == b.tm_hour &&
         a.tm_min == b.tm_min && a.tm_sec == b.tm_sec;
}

/// The moments at which the local clock shows `time`: none or two around a change of the clocks. `as_utc` is the reading taken as
/// UTC.
std::set<std::time_t> local_moments(const CivilTime& time, std::time_t as_utc) {
  constexpr std::time_t day = 24 * 3600;
  ::tzset();
  std::set<std::time_t> moments;
  for (const std::time_t nearby : {as_utc - day, as_utc + day}) {
    std::tm shown{};
    ::localtime_r(&nearby, &shown);
    const std::time_t candidate = as_utc - shown.tm_gmtoff;
    ::localtime_r(&candidate, &shown);
    if (same_clock_reading(shown, time.fields) && (time.zone.empty() || time.zone == shown.tm_zone)) moments.insert(candidate);
  }
  return moments;
}

/// An error completes the sentence "'TEXT' ...".
Result<TimeOfDay> resolve(const CivilTime& time) {
  if (time.fields.tm_year < 70) return fail(Errc::invalid_argument, "is before 1970; write the year with four digits");
  std::tm normalized = time.fields;
  std::time_t seconds = ::timegm(&normalized);
  if (!same_clock_reading(normalized, time.fields)) return fail(Errc::invalid_argument, "is not a valid date or time");
  if (const auto offset = offset_of(time.zone)) {
    seconds -= *offset;
  } else {
    const auto moments = local_moments(time, seconds);
    const std::string advice = "; end the time with Z or an offset such as +01:00";
    if (moments.empty() && !time.zone.empty())
      return fail(Errc::invalid_argument, "ends with '" + time.zone + "', which is neither UTC nor the local time zone" + advice);
    if (moments.empty())
      return fail(Errc::invalid_argument, "does not exist in the local time zone because of a clock change" + advice);
    if (moments.size() > 1) return fail(Errc::invalid_argument, "occurs twice in the local time zone" + advice);
    seconds = *moments.begin();
  }
  return TimeOfDay(std::chrono::seconds(seconds) + std::chrono::milliseconds(time.millis));
}

std::optional<TimeOfDay> epoch_time_in(std::string_view text) {
  if (!text.starts_with('@')) return std::nullopt;
  std::int64_t seconds = 0;
  const auto [end, code] = std::from_chars(text.data() + 1, text.data() + text.size(), seconds);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  const int millis = take_fraction(text);
  if (code != std::errc() || !text.empty() || seconds < 0 || seconds > epoch_seconds_max) return std::nullopt;
  return TimeOfDay(std::chrono::seconds(seconds) + std::chrono::milliseconds(millis));
}

/// A unit is required: "12:30" is a time of day to most people, and "812" may be a revision.
std::optional<std::chrono::milliseconds> age_in(std::string_view text) {
  if (text == "now") return std::chrono::milliseconds(0);
  if (text.ends_with(" ago")) text.remove_suffix(4);
  if (text.find_last_of("smhd") + 1 != text.size()) return std::nullopt;
  const auto age = parse_duration(text);
  return age ? std::optional(*age) : std::nullopt;
}

}  // namespace

TimeOfDay time_now() { return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now()); }

std::string text_of_time(TimeOfDay time) {
  const std::int64_t millis = time.time_since_epoch().count();
  return millis % 1000 == 0 ? format_utc("{:%FT%TZ}", millis) : format_utc("{:%FT%TZ}", time);
}

Result<TimeOfDay> parse_time(const std::string& text, TimeOfDay now) {
  const std::string trimmed(without_spaces(text));
  if (const auto age = age_in(trimmed)) return now - *age;
  if (const auto time = epoch_time_in(trimmed)) return *time;
  const auto civil = civil_time_in(trimmed);
  if (!civil)
    return fail(
        Errc::invalid_argument,
        "invalid time '" + text + "'; use 2026-03-01T12:30:05Z, \"2026-03-01 12:30\" (local time), or 10m for ten minutes ago");
  auto time = resolve(*civil);
  if (!time) time.error().context.insert(0, "'" + text + "' ");
  return time;
}

}  // namespace conclave::backup
