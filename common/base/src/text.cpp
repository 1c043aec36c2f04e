#include "conclave/base/text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "conclave/base/hex.hpp"

namespace conclave {
namespace {

/// What is wrong with a text, and where.
struct Flaw {
  std::size_t line = 1;
  std::string cause;
};

void append_utf8(std::string& to, char32_t point) {
  const auto tail = [&](unsigned shift) { to += static_cast<char>(0x80U | ((point >> shift) & 0x3FU)); };
  if (point < 0x80) {
    to += static_cast<char>(point);
  } else if (point < 0x800) {
    to += static_cast<char>(0xC0U | (point >> 6U));
    tail(0);
  } else if (point < 0x10000) {
    to += static_cast<char>(0xE0U | (point >> 12U));
    tail(6);
    tail(0);
  } else {
    to += static_cast<char>(0xF0U | (point >> 18U));
    tail(12);
    tail(6);
    tail(0);
  }
}

std::size_t line_at_end_of(std::string_view text) {
  return 1 + static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

/// Every line's end becomes "\n".
std::string with_plain_line_ends(std::string_view text) {
  std::string plain;
  plain.reserve(text.size());
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_return = text[at] == '\r';
    if (is_return && at + 1 < text.size() && text[at + 1] == '\n') continue;
    plain += is_return ? '\n' : text[at];
  }
  return plain;
}

enum class Utf16 : std::uint8_t { little_endian, big_endian };
/// Nothing: it is something else. A text has no NUL, so that every second byte tells one that has no mark.
std::optional<Utf16> utf16_of(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE")) return Utf16::little_endian;
  if (bytes.starts_with("\xFE\xFF")) return Utf16::big_endian;
  if (bytes.size() < 2 || (bytes[0] == '\0') == (bytes[1] == '\0')) return std::nullopt;
  return bytes[1] == '\0' ? Utf16::little_endian : Utf16::big_endian;
}

std::optional<Flaw> utf16_to_utf8(std::string_view bytes, Utf16 order, std::string& text) {
  const std::size_t low = order == Utf16::little_endian ? 0 : 1;
  const auto unit = [&](std::size_t at) {
    return static_cast<char32_t>(static_cast<std::uint8_t>(bytes[at + low]) | static_cast<std::uint8_t>(bytes[at + 1 - low]) << 8);
  };
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    if (at + 1 == bytes.size())
      return Flaw{line_at_end_of(with_plain_line_ends(text)),
                  "the file ends in the middle of a UTF-16 character; save the file as UTF-8"};
    char32_t point = unit(at);
    if (at == 0 && point == 0xFEFF) continue;
    if (point >= 0xD800 && point < 0xE000) {
      const char32_t second = point < 0xDC00 && at + 3 < bytes.size() ? unit(at + 2) : 0;
      if (second < 0xDC00 || second > 0xDFFF)
        return Flaw{line_at_end_of(with_plain_line_ends(text)), "unpaired UTF-16 surrogate; save the file as UTF-8"};
      point = 0x10000 + ((point - 0xD800) << 10U) + (second - 0xDC00);
      at += 2;
    }
    append_utf8(text, point);
  }
  return std::nullopt;
}

std::optional<Flaw> flaw_in(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const Utf8Character next = first_character(text.substr(at));
    const auto byte = static_cast<std::uint8_t>(text[at]);
    if (byte == 0) return Flaw{line_at_end_of(text.substr(0, at)), "the file contains a NUL byte, so it is not a text file"};
    if (!next.valid)
      return Flaw{line_at_end_of(text.substr(0, at)),
                  "the byte 0x" + to_hex(text.substr(at, 1)) + " is not UTF-8; save the file as UTF-8"};
    at += next.bytes;
  }
  return std::nullopt;
}

}  // namespace

Utf8Character first_character(std::string_view text) {
  const auto byte = [&](std::size_t i) { return static_cast<std::uint8_t>(text[i]); };
  const std::uint8_t first = byte(0);
  if (first < 0x80) return {first, 1, true};
  const std::size_t length = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || text.size() < length) return {};
  char32_t point = first & (0xFFU >> (length + 1));
  for (std::size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xC0) != 0x80) return {};
    point = (point << 6) | (byte(i) & 0x3FU);
  }
  constexpr std::array<char32_t, 5> least = {0, 0, 0x80, 0x800, 0x10000};
  if (point < least[length] || point > 0x10FFFF || (point >= 0xD800 && point <= 0xDFFF)) return {};
  return {point, length, true};
}

Result<std::string> decode_text(std::string_view bytes, std::string_view name) {
  using std::string_view_literals::operator""sv;
  const auto refused = [&](const Flaw& flaw) {
    return fail(Errc::malformed, std::string(name) + ":" + std::to_string(flaw.line) + ": " + flaw.cause);
  };
  if (bytes.starts_with("\xFF\xFE\0\0"sv) || bytes.starts_with("\0\0\xFE\xFF"sv))
    return refused({1, "UTF-32 is not supported; save the file as UTF-8"});
  std::string text;
  if (const auto order = utf16_of(bytes)) {
    if (const auto flaw = utf16_to_utf8(bytes, *order, text)) return refused(*flaw);
  } else {
    text = bytes.starts_with("\xEF\xBB\xBF") ? bytes.substr(3) : bytes;
  }
  text = with_plain_line_ends(text);
  if (const auto flaw = flaw_in(text)) return refused(*flaw);
  return text;
}

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const Utf8Character character = first_character(text);
    if (!character.valid) return false;
    text.remove_prefix(character.bytes);
  }
  return true;
}

bool is_alphanumeric_or(std::string_view text, std::string_view signs) {
  return std::ranges::all_of(text, [signs](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || signs.find(c) != std::string_view::npos;
  });
}

std::string_view trimmed(std::string_view text, std::string_view blanks) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

}  // namespace conclave
