#include "conclave/scheduler_core/cron.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <span>
#include <vector>

namespace conclave::scheduler {
namespace {

constexpr std::int64_t day_seconds = 86'400;
constexpr std::int64_t years_searched = 12;  // a 29th of February can be eight years away
constexpr std::string_view month_names[] = {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"};
constexpr std::string_view weekday_names[] = {"sun", "mon", "tue", "wed", "thu", "fri", "sat"};

struct FieldRule {
  const char* name;
  int least;
  int most;
  std::span<const std::string_view> names;  ///< of the numbers from `least` on
};
constexpr FieldRule field_rules[] = {{"the minute", 0, 59, {}},
                                     {"the hour", 0, 23, {}},
                                     {"the day of the month", 1, 31, {}},
                                     {"the month", 1, 12, month_names},
                                     {"the day of the week", 0, 7, weekday_names}};

std::optional<int> value_of(std::string_view text, const FieldRule& rule) {
  for (std::size_t i = 0; i < rule.names.size(); ++i)
    if (rule.names[i] == text) return rule.least + static_cast<int>(i);
  int number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text.empty() || text.front() == '-' || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number >= rule.least && number <= rule.most ? std::optional(number) : std::nullopt;
}

/// Returns the values that one field matches.
Result<std::vector<int>> read_field(const std::string& text, const FieldRule& rule) {
  const auto refuse = [&](std::string_view part, const std::string& why) {
    return fail(Errc::invalid_argument, std::string("cron: ") + rule.name + " '" + std::string(part) + "': " + why);
  };
  std::vector<int> values;
  const std::vector<std::string> parts = absl::StrSplit(text, ',');
  for (const std::string_view part : parts) {
    const auto slash = part.find('/');
    const std::string_view range = part.substr(0, slash);
    const auto dash = range.find('-');
    int from = rule.least;
    int to = rule.most;
    if (range != "*") {
      const auto first = value_of(range.substr(0, dash), rule);
      const auto last = dash == std::string_view::npos ? first : value_of(range.substr(dash + 1), rule);
      std::string allowed = "must be from " + std::to_string(rule.least) + " to " + std::to_string(rule.most);
      if (!rule.names.empty()) allowed += ", or " + std::string(rule.names.front()) + " to " + std::string(rule.names.back());
      if (!first || !last) return refuse(part, allowed);
      from = *first;
      to = dash == std::string_view::npos && slash != std::string_view::npos ? rule.most : *last;
      if (from > to) return refuse(part, "the range ends before it begins; use two ranges separated by a comma");
    }
    int step = 1;
    if (slash != std::string_view::npos) {
      const auto every = value_of(part.substr(slash + 1), {rule.name, 1, rule.most, {}});
      if (!every) return refuse(part, "the step after '/' must be from 1 to the field's maximum");
      step = *every;
    }
    for (int value = from; value <= to; value += step) values.push_back(value);
  }
  return values;
}

std::string_view meaning_of(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> short_forms[] = {
      {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},  {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
      {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}};
  for (const auto& [word, fields] : short_forms)
    if (word == name) return fields;
  return {};
}

/// The instants at which a local time occurs: none, one or two.
struct Instants {
  std::vector<std::int64_t> at;
  std::int64_t jump = 0;  ///< if there is none: when the clock skipped that time
};

Instants instants_of(std::int64_t local, const OffsetAt& offset) {
  // No zone is further than a day from UTC, and none changes twice within four.
  const std::int64_t before = offset(local - 2 * day_seconds);
  const std::int64_t after = offset(local + 2 * day_seconds);
  Instants found;
  for (const std::int64_t candidate : {before, after}) {
    const std::int64_t utc = local - candidate;
    if (offset(utc) == candidate && (found.at.empty() || found.at.back() != utc)) found.at.push_back(utc);
  }
  std::sort(found.at.begin(), found.at.end());
  if (!found.at.empty()) return found;
  std::int64_t low = local - 2 * day_seconds;
  std::int64_t high = local + 2 * day_seconds;
  while (high - low > 1) {
    const std::int64_t middle = low + (high - low) / 2;
    (offset(middle) == before ? low : high) = middle;
  }
  found.jump = high;
  return found;
}

std::int64_t day_of(std::int64_t seconds) { return seconds / day_seconds - (seconds % day_seconds < 0 ? 1 : 0); }

}  // namespace

Result<Cron> Cron::parse(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(std::string(text));
  std::vector<std::string> fields = absl::StrSplit(lower, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (fields.size() == 1 && fields.front().starts_with('@')) {
    const std::string_view meaning = meaning_of(fields.front());
    if (meaning.empty())
      return fail(Errc::invalid_argument,
                  "cron: unknown shorthand " + fields.front() + "; use @hourly, @daily, @weekly, @monthly or @yearly");
    return parse(meaning);
  }
  if (fields.size() != std::size(field_rules))
    return fail(Errc::invalid_argument, "cron: '" + std::string(text) + "' has " + std::to_string(fields.size()) +
                                            " fields; expected five: minute, hour, day of the month, month, day of the week");
  Cron cron;
  const auto read = [&](std::size_t field, auto& into) -> Result<void> {
    const auto values = read_field(fields[field], field_rules[field]);
    if (!values) return fail(values.error());
    for (const int value : *values) into.set(static_cast<std::size_t>(value) % into.size());
    return {};
  };
  if (const auto good = read(0, cron.minutes_); !good) return fail(good.error());
  if (const auto good = read(1, cron.hours_); !good) return fail(good.error());
  if (const auto good = read(2, cron.days_); !good) return fail(good.error());
  if (const auto good = read(3, cron.months_); !good) return fail(good.error());
  if (const auto good = read(4, cron.weekdays_); !good) return fail(good.error());  // 7 is Sunday, too
  cron.any_hour_ = fields[1].starts_with('*');
  cron.any_day_ = fields[2].starts_with('*');
  cron.any_weekday_ = fields[4].starts_with('*');
  return cron;
}

bool Cron::is_day(std::int64_t local_day) const {
  const std::chrono::sys_days day{std::chrono::days(local_day)};
  const std::chrono::year_month_day date(day);
  if (!months_.test(static_cast<unsigned>(date.month()))) return false;
  const bool by_date = days_.test(static_cast<unsigned>(date.day()));
  const bool by_weekday = weekdays_.test(std::chrono::weekday(day).c_encoding());
  return any_day_ || any_weekday_ ? by_date && by_weekday : by_date || by_weekday;
}

std::optional<std::int64_t> Cron::first_of_day(std::int64_t local_day, std::int64_t after_seconds, const OffsetAt& offset) const {
  std::optional<std::int64_t> first;
  const auto offer = [&](std::int64_t at) {
    if (at > after_seconds && (!first || at < *first)) first = at;
  };
  for (std::int64_t hour = 0; hour < 24; ++hour) {
    if (!hours_.test(static_cast<std::size_t>(hour))) continue;
    const std::int64_t begin = local_day * day_seconds + hour * 3600;
    // Away from a clock change, one offset holds for the whole hour.
    const std::int64_t usual = offset(begin - 2 * day_seconds);
    const bool is_usual = usual == offset(begin + 2 * day_seconds);
    if (is_usual && begin + 3600 - usual <= after_seconds) continue;
    for (std::int64_t minute = 0; minute < 60; ++minute) {
      if (!minutes_.test(static_cast<std::size_t>(minute))) continue;
      const std::int64_t local = begin + minute * 60;
      if (is_usual) {
        offer(local - usual);
        if (first) return first;
        continue;
      }
      const Instants instants = instants_of(local, offset);
      if (instants.at.empty()) {
        if (!any_hour_) offer(instants.jump);
        continue;
      }
      offer(instants.at.front());
      if (any_hour_) offer(instants.at.back());
    }
  }
  return first;
}

std::optional<std::int64_t> Cron::next(std::int64_t after_seconds, const OffsetAt& offset) const {
  const std::int64_t today = day_of(after_seconds + offset(after_seconds));
  for (std::int64_t day = today - 1; day < today + years_searched * 366; ++day) {
    auto first = is_day(day) ? first_of_day(day, after_seconds, offset) : std::nullopt;
    if (!first) continue;
    // A clock that is put back over midnight shows the next day's first times before the last ones of this day.
    const auto other = is_day(day + 1) ? first_of_day(day + 1, after_seconds, offset) : std::nullopt;
    return other ? std::min(*first, *other) : *first;
  }
  return std::nullopt;
}

}  // namespace conclave::scheduler
