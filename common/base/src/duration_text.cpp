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

/// "90" or "1.5" times `unit`, rounded down to milliseconds.
std::optional<std::uint64_t> millis_of_decimal(std::string_view text, std::uint64_t unit) {
  const auto dot = text.find('.');
  const auto whole = whole_number(text.substr(0, dot));
  if (!whole || dot == std::string_view::npos) return whole ? std::optional(product(*whole, unit)) : std::nullopt;
  const std::string_view part = text.substr(dot + 1);
  if (!whole_number(part)) return std::nullopt;
  const std::uint64_t billionths = whole_number((std::string(part) + "00000000").substr(0, 9)).value_or(0);
  return product(*whole, unit) + billionths * unit / 1'000'000'000;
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

/// The names that are read for each unit, in lower case and separated by spaces.
constexpr std::array<TimeUnit, 6> unit_aliases{{{"w week weeks", 604'800'000},
                                                {"d day days", 86'400'000},
                                                {"h hr hrs hour hours", 3'600'000},
                                                {"m min mins minute minutes", 60'000},
                                                {"s sec secs second seconds", 1'000},
                                                {"ms msec millisecond milliseconds", 1}}};

std::optional<std::uint64_t> millis_of_unit(std::string_view name) {
  if (name == "M") return std::nullopt;  // a month to systemd, a minute to others
  std::string word = " ";
  for (const char c : name) word += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  word += ' ';
  for (const TimeUnit& unit : unit_aliases)
    if ((" " + std::string(unit.name) + " ").find(word) != std::string::npos) return unit.millis;
  return std::nullopt;
}

/// Removes the leading characters that `belongs` accepts from `text`, and returns them.
template <class Predicate>
std::string_view take_while(std::string_view& text, Predicate belongs) {
  const std::string_view taken = text.substr(0, static_cast<std::size_t>(std::ranges::find_if_not(text, belongs) - text.begin()));
  text.remove_prefix(taken.size());
  return taken;
}

/// "1h30m", "1.5h", "2 hours 30 min"
Result<std::uint64_t> millis_of_units(std::string_view text) {
  const auto is_space = [](char c) { return c == ' '; };
  std::uint64_t total = 0;
  std::uint64_t last_unit = too_long;
  for (std::string_view rest = text; !rest.empty(); take_while(rest, is_space)) {
    const std::string_view number = take_while(rest, [](char c) { return is_digit(c) || c == '.'; });
    if (!millis_of_decimal(number, 1)) return no_duration(text, "each unit needs a number before it");
    take_while(rest, is_space);
    const auto unit = millis_of_unit(take_while(rest, [](char c) { return !is_digit(c) && c != ' '; }));
    if (!unit) return no_duration(text, "the units are w, d, h, m, s and ms");
    if (*unit >= last_unit) return no_duration(text, "write larger units first, and each unit once");
    last_unit = *unit;
    total += millis_of_decimal(number, *unit).value_or(0);
  }
  return total;
}

}  // namespace

Result<milliseconds> parse_duration(std::string_view text) {
  if (text.empty()) return no_duration(text, "the value is empty");
  std::uint64_t millis = 0;
  if (const auto of_seconds = millis_of_decimal(text, 1'000)) {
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
