#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/base/result.hpp"

/// Text from outside, in whatever form people's programs left it.
namespace conclave {

struct Utf8Character {
  char32_t point = 0xFFFD;
  std::size_t bytes = 1;
  bool valid = false;
};
/// The first character of a text that is not empty. An overlong form, a surrogate or a broken sequence is not valid and one byte
/// long.
[[nodiscard]] Utf8Character first_character(std::string_view text);
[[nodiscard]] bool is_utf8(std::string_view text);

/// What a text file says, as UTF-8 without a byte-order mark, each line ended by "\n". Takes UTF-8 and UTF-16, both with or without
/// such a mark, and the line ends of Windows and of old Macs. Other files are refused rather than guessed at. Errors: malformed,
/// "NAME:LINE: " and the cause.
[[nodiscard]] Result<std::string> decode_text(std::string_view bytes, std::string_view name);

/// Whether every character is an ASCII letter, a digit or one of `signs`. True for an empty text.
[[nodiscard]] bool is_alphanumeric_or(std::string_view text, std::string_view signs);
[[nodiscard]] std::string_view trimmed(std::string_view text, std::string_view blanks = " \t\n\v\f\r");
/// Removes `prefix` from the front. Returns false if the text does not start with it.
[[nodiscard]] bool take_prefix(std::string_view& text, std::string_view prefix);

/// The text of each part, with `separator` between them. The client libraries cannot use absl::StrJoin.
template <class Parts, class ToText = std::identity>
[[nodiscard]] std::string joined(const Parts& parts, std::string_view separator, ToText to_text = {}) {
  std::string text;
  for (auto part = parts.begin(); part != parts.end(); ++part)
    text.append(part == parts.begin() ? "" : separator).append(std::invoke(to_text, *part));
  return text;
}

}  // namespace conclave
