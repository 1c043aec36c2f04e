#include "conclave/command_line/text.hpp"

#include <algorithm>
#include <array>
#include <chrono>

#include "conclave/base/format.hpp"
#include "conclave/base/text.hpp"

namespace conclave::terminal {
namespace {

struct Span {
  char32_t first;
  char32_t last;
};
template <std::size_t N>
bool is_in(const std::array<Span, N>& spans, char32_t point) {
  return std::any_of(spans.begin(), spans.end(), [&](const Span& span) { return point >= span.first && point <= span.last; });
}

/// Controls, and what changes how the text around it is shown.
bool is_obeyed(char32_t point) {
  static constexpr std::array<Span, 12> spans = {{{0x00, 0x1F},
                                                  {0x7F, 0x9F},
                                                  {0xAD, 0xAD},
                                                  {0x61C, 0x61C},
                                                  {0x180E, 0x180E},
                                                  {0x200B, 0x200F},
                                                  {0x2028, 0x202E},
                                                  {0x2060, 0x206F},
                                                  {0xFE00, 0xFE0F},
                                                  {0xFEFF, 0xFEFF},
                                                  {0xFFF0, 0xFFFB},
                                                  {0xE0000, 0xE0FFF}}};
  return is_in(spans, point);
}

/// Marks that stand on the character before them.
bool is_combining(char32_t point) {
  static constexpr std::array<Span, 5> spans = {
      {{0x300, 0x36F}, {0x483, 0x489}, {0x1AB0, 0x1AFF}, {0x20D0, 0x20FF}, {0xFE20, 0xFE2F}}};
  return is_in(spans, point);
}

bool is_wide(char32_t point) {
  static constexpr std::array<Span, 9> spans = {{{0x1100, 0x115F},
                                                 {0x2E80, 0x303E},
                                                 {0x3041, 0xA4CF},
                                                 {0xAC00, 0xD7A3},
                                                 {0xF900, 0xFAFF},
                                                 {0xFE30, 0xFE6F},
                                                 {0xFF00, 0xFF60},
                                                 {0x1F300, 0x1FAFF},
                                                 {0x20000, 0x3FFFD}}};
  return is_in(spans, point);
}

std::size_t columns_of(char32_t point) { return is_combining(point) ? 0 : is_wide(point) ? 2 : 1; }

bool has_four_digit_year(std::int64_t millis) {
  using namespace std::chrono;
  const sys_time<milliseconds> time{milliseconds(millis)};
  return time >= sys_days(year(0) / 1 / 1) && time < sys_days(year(10000) / 1 / 1);
}

std::string padded(std::int64_t number) { return (number < 10 ? "0" : "") + std::to_string(number); }

}  // namespace

std::string clean(std::string_view text, bool unicode) {
  std::string out;
  while (!text.empty()) {
    const Utf8Character one = first_character(text);
    if (one.valid && !is_obeyed(one.point) && (unicode || one.point < 0x80))
      out.append(text.substr(0, one.bytes));
    else
      out += unicode ? "\xEF\xBF\xBD" : "?";
    text.remove_prefix(one.bytes);
  }
  return out;
}

std::size_t width_of(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) {
    const Utf8Character one = first_character(text);
    width += columns_of(one.point);
    text.remove_prefix(one.bytes);
  }
  return width;
}

std::string shorten(std::string_view text, std::size_t width, bool unicode) {
  if (width_of(text) <= width) return std::string(text);
  const std::string_view ellipsis = unicode ? "\xE2\x80\xA6" : "~";
  if (width == 0) return {};
  std::string out;
  std::size_t used = 1;  // the ellipsis
  while (!text.empty()) {
    const Utf8Character one = first_character(text);
    used += columns_of(one.point);
    if (used > width) break;
    out.append(text.substr(0, one.bytes));
    text.remove_prefix(one.bytes);
  }
  return out.append(ellipsis);
}

std::string span_text(std::int64_t millis) {
  const std::int64_t seconds = std::max<std::int64_t>(millis, 0) / 1000;
  const std::int64_t minutes = seconds / 60;
  const std::int64_t hours = minutes / 60;
  if (seconds < 60) return std::to_string(seconds) + "s";
  if (minutes < 60)
    return std::to_string(minutes) + "m" + (minutes < 10 && seconds % 60 != 0 ? " " + padded(seconds % 60) + "s" : "");
  if (hours < 24) return std::to_string(hours) + "h" + (minutes % 60 != 0 ? " " + padded(minutes % 60) + "m" : "");
  return std::to_string(hours / 24) + "d" + (hours % 24 != 0 ? " " + padded(hours % 24) + "h" : "");
}

std::string time_text(std::int64_t millis_since_1970) {
  return has_four_digit_year(millis_since_1970) ? format_utc("{:%F %TZ}", millis_since_1970) : "-";
}

std::optional<std::string> rfc3339(std::int64_t millis_since_1970) {
  if (!has_four_digit_year(millis_since_1970)) return std::nullopt;
  return format_utc("{:%FT%TZ}", millis_since_1970);
}

std::string count_text(std::uint64_t count, std::string_view singular, std::string_view plural) {
  std::string text = std::to_string(count) + " ";
  if (count == 1) return text.append(singular);
  return plural.empty() ? text.append(singular).append("s") : text.append(plural);
}

}  // namespace conclave::terminal
