#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace conclave {

/// The number that is the whole of `text`; nothing if there is anything else, or if the number does not fit. As with
/// std::from_chars, a signed type takes a minus sign, and no type takes a plus sign, a blank or a prefix such as 0x.
template <class Number>
[[nodiscard]] std::optional<Number> parse_whole_number(std::string_view text, int base = 10) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// The decimal number that `text` starts with; zero if there is none, or if it does not fit.
[[nodiscard]] inline std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace conclave
