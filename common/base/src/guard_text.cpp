#include "conclave/base/guard_text.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>

#include "conclave/base/percent.hpp"

namespace conclave {
namespace {

/// Any text after the numbers is a valid key of the plain form, so the mark must come before them.
constexpr std::string_view encoded_guard_mark = "pct:";

bool is_printable_ascii(char c) { return c >= ' ' && c <= '~'; }

/// Removes "NUMBER:" from the front of `text`.
bool consume_guard_number(std::string_view& text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (error != std::errc() || !text.starts_with(':')) return false;
  text.remove_prefix(1);
  return true;
}

/// Leaves only the key in `text`, and returns the other fields.
std::optional<GuardFields> consume_guard_head(std::string_view& text) {
  if (text.starts_with(encoded_guard_mark)) text.remove_prefix(encoded_guard_mark.size());
  std::uint64_t lease = 0;
  std::uint64_t token = 0;
  if (!consume_guard_number(text, lease) || !consume_guard_number(text, token)) return std::nullopt;
  return GuardFields{LeaseId(lease), {}, Revision(token)};
}

Result<std::string> decode_guard_key(std::string_view text) {
  std::string key;
  for (std::size_t percent = text.find('%'); percent != std::string_view::npos; percent = text.find('%')) {
    const std::string_view digits = text.substr(percent + 1, 2);
    std::uint8_t byte = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr - digits.data() != 2)
      return fail(Errc::invalid_argument, "a '%' in the guard is not followed by two hexadecimal digits");
    key.append(text.substr(0, percent)).push_back(static_cast<char>(byte));
    text.remove_prefix(percent + 3);
  }
  return key.append(text);
}

}  // namespace

bool starts_like_guard(std::string_view text) { return consume_guard_head(text).has_value(); }

std::string format_guard_text(const GuardFields& guard) {
  const std::string numbers = to_string(guard.lease) + ":" + to_string(guard.create_revision) + ":";
  // People and scripts read guards, so a key is encoded only if a header would damage it.
  if (std::ranges::all_of(guard.key, is_printable_ascii) && !guard.key.ends_with(' ') && split_guard_texts(guard.key).size() == 1)
    return numbers + guard.key;
  return std::string(encoded_guard_mark) + numbers + percent_encode(guard.key, " ,", HexCase::lower);
}

Result<GuardFields> parse_guard_text(std::string_view text) {
  if (text.empty()) return fail(Errc::invalid_argument, "the guard is empty");
  const bool is_encoded = text.starts_with(encoded_guard_mark);
  std::optional<GuardFields> guard = consume_guard_head(text);
  if (!guard || text.empty()) return fail(Errc::invalid_argument, "a guard must have the form LEASE:TOKEN:KEY");
  Result<std::string> key = is_encoded ? decode_guard_key(text) : std::string(text);
  if (!key) return fail(key.error());
  guard->key = std::move(*key);
  return std::move(*guard);
}

std::vector<std::string_view> split_guard_texts(std::string_view text) {
  std::vector<std::string_view> guards;
  std::size_t begin = 0;
  for (std::size_t comma = text.find(','); comma != std::string_view::npos; comma = text.find(',', comma + 1)) {
    const std::size_t next = std::min(text.find_first_not_of(" \t", comma + 1), text.size());
    if (!starts_like_guard(text.substr(next))) continue;
    guards.push_back(text.substr(begin, comma - begin));
    begin = next;
  }
  guards.push_back(text.substr(begin));
  return guards;
}

}  // namespace conclave
