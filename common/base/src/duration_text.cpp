#include "conclave/base/duration_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>

namespace conclave {
namespace {

struct TimeUnit {
  std::string_view name;
  std::uint64_t millis;
};
constexpr std::array<TimeUnit, 5> time_units{{{"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1'000}, {"ms", 1}}};
/// More does not fit into the clocks that durations are added to, which count nanoseconds.
constexpr std::uint64_t millis_max = 200 * 366 * time_units[0].millis;
constexpr std::uint64_t too_long = millis_max + 1;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

/// Both factors are small or too_long, so that sums of some products do not overflow.
std::uint64_t product(std::uint64_t number, std::uint64_t factor) {
  return number > millis_max / factor ? too_long : number * factor;
}

/// A number of digits and nothing else.
std::optional<std::uint64_t> whole_number(std::string_view text) {
  if (text.empty() || !std::ranges::all_of(text, is_digit)) return std::nullopt;
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() ? std::min(number, too_long) : too_long;
}

/// "90", "1.5"
std::optional<std::uint64_t> millis_of_seconds(std::string_view text) {
  const auto dot = text.find('.');
  const auto seconds = whole_number(text.substr(0, dot));
  if (!seconds || dot == std::string_view::npos) return seconds ? std::optional(product(*seconds, 1'000)) : std::nullopt;
  const std::string_view part = text.substr(dot + 1);
  if (!whole_number(part)) return std::nullopt;
  return product(*seconds, 1'000) + *whole_number((std::string(part) + "00").substr(0, 3));
}

/// [DAYS-]HOURS:MINUTES[:SECONDS]
std::optional<std::uint64_t> millis_of_clock(std::string_view text) {
  std::uint64_t total = 0;
  if (const auto dash = text.find('-'); dash != std::string_view::npos) {
    const auto days = whole_number(text.substr(0, dash));
    if (!days) return std::nullopt;
    total = product(*days, time_units[0].millis);
    text.remove_prefix(dash + 1);
  }
  const auto colons = std::ranges::count(text, ':');
  if (colons < 1 || colons > 2) return std::nullopt;
  for (std::size_t unit = 1; unit <= static_cast<std::size_t>(colons) + 1; ++unit) {
    const auto colon = std::min(text.find(':'), text.size());
    const auto number = whole_number(text.substr(0, colon));
    if (!number || (unit > 1 && *number > 59)) return std::nullopt;
    total += product(*number, time_units[unit].millis);
    text.remove_prefix(std::min(colon + 1, text.size()));
  }
  return total;
}

Unexpected no_duration(std::string_view text, std::string_view why) {
  return fail(Errc::invalid_argument, "'" + std::string(text) + "' is not a duration such as 1h30m: " + std::string(why));
}

/// "1h30m"
Result<std::uint64_t> millis_of_units(std::string_view text) {
  std::uint64_t total = 0;
  std::size_t next_unit = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const auto digits = static_cast<std::size_t>(std::ranges::find_if_not(rest, is_digit) - rest.begin());
    const auto number = whole_number(rest.substr(0, digits));
    if (!number || rest.substr(digits).starts_with('.')) return no_duration(text, "each unit needs a whole number before it");
    rest.remove_prefix(digits);
    const auto letters = static_cast<std::size_t>(std::ranges::find_if(rest, is_digit) - rest.begin());
    const auto unit =
        static_cast<std::size_t>(std::ranges::find(time_units, rest.substr(0, letters), &TimeUnit::name) - time_units.begin());
    if (unit == time_units.size()) return no_duration(text, "the units are d, h, m, s and ms");
    if (unit < next_unit) return no_duration(text, "write larger units first, and each unit once");
    next_unit = unit + 1;
    total += product(*number, time_units[unit].millis);
    rest.remove_prefix(letters);
  }
  return total;
}

}  // namespace

Result<milliseconds> parse_duration(std::string_view text) {
  if (text.empty()) return no_duration(text, "the value is empty");
  std::uint64_t millis = 0;
  if (const auto of_seconds = millis_of_seconds(text)) {
    millis = *of_seconds;
  } else if (const auto of_clock = millis_of_clock(text)) {
    millis = *of_clock;
  } else {
    const auto of_units = millis_of_units(text);
    if (!of_units) return fail(of_units.error());
    millis = *of_units;
  }
  if (millis > millis_max) return no_duration(text, "the maximum is 200 years");
  return milliseconds(millis);
}

std::string duration_text(Duration span) {
  const auto millis = std::chrono::duration_cast<milliseconds>(span).count();
  if (millis == 0) return "0s";
  std::string text = millis < 0 ? "-" : "";
  auto left = static_cast<std::uint64_t>(millis < 0 ? -millis : millis);
  for (const TimeUnit& unit : time_units) {
    if (left < unit.millis) continue;
    text += std::to_string(left / unit.millis) + std::string(unit.name);
    left %= unit.millis;
  }
  return text;
}

}  // namespace conclave
