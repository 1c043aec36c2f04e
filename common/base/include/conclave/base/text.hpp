#pragma once

#include <cstddef>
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

/// What a text file says, as UTF-8 without a byte-order mark, each line ended by "\n". Takes UTF-8 and UTF-16, both with or without
/// such a mark, and the line ends of Windows and of old Macs. Other files are refused rather than guessed at. Errors: malformed,
/// "NAME:LINE: " and the cause.
[[nodiscard]] Result<std::string> decode_text(std::string_view bytes, std::string_view name);

}  // namespace conclave
