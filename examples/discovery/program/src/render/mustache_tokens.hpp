#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "mustache.hpp"

namespace conclave::discovery::mustache {

struct Token {
  enum class Kind : std::uint8_t { text, line_start, escaped, unescaped, section, inverted, end, partial, comment };
  Kind kind = Kind::text;
  std::string text{};                        ///< literal text, or the name in a tag
  std::size_t line = 0;                      ///< of a tag, from 1
  std::size_t end = 0;                       ///< of a section: the index of its end
  std::optional<std::string> indentation{};  ///< of a partial that stands alone on its line
};

/// Parses a template into a flat list without comments and without the white space of standalone lines. `line_start` marks where
/// the indentation of a partial goes. Errors: invalid_argument, "FILE:LINE: cause".
[[nodiscard]] Result<std::vector<Token>> tokens_of(const Source& source);

}  // namespace conclave::discovery::mustache
