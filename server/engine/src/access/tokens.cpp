#include "tokens.hpp"

#include "conclave/base/hex.hpp"
#include "conclave/base/parse_number.hpp"

namespace conclave::engine {
namespace {

constexpr std::string_view timeline_prefix = "conclave2";

/// Removes the text up to and including the next dot, and returns it without the dot.
ByteView take_part(ByteView& text) {
  const std::size_t dot = text.find('.');
  const ByteView part = text.substr(0, dot);
  text.remove_prefix(dot == ByteView::npos ? text.size() : dot + 1);
  return part;
}

/// Compares in constant time.
bool equal(ByteView a, ByteView b) {
  if (a.size() != b.size()) return false;
  unsigned char difference = 0;
  for (std::size_t i = 0; i < a.size(); ++i) difference |= static_cast<unsigned char>(a[i] ^ b[i]);
  return difference == 0;
}

}  // namespace

std::string write_token(const Token& token, ByteView key, const Passwords& passwords) {
  std::string said = std::string(timeline_prefix) + "." + std::to_string(token.timeline.value());
  said += "." + std::to_string(token.credential) + "." + std::to_string(to_millis(token.until)) + "." + to_hex(token.user);
  return said + "." + to_hex(passwords.sign(key, said));
}

std::optional<Token> read_token(ByteView text) {
  const ByteView prefix = take_part(text);
  const TimelineId timeline(prefix == timeline_prefix ? parse_whole_number<std::uint64_t>(take_part(text)).value_or(0) : 0);
  if (timeline.is_zero()) return std::nullopt;
  const auto credential = parse_whole_number<std::uint64_t>(take_part(text));
  const auto until = parse_whole_number<std::int64_t>(take_part(text));
  auto user = from_hex(take_part(text));
  if (!credential || !until || !user || user->empty()) return std::nullopt;
  return Token{std::move(*user), *credential, cluster_time_from_millis(*until), timeline};
}

bool is_signed(ByteView text, ByteView key, const Passwords& passwords) {
  const std::size_t dot = text.rfind('.');
  if (dot == ByteView::npos || key.empty()) return false;
  return equal(text.substr(dot + 1), to_hex(passwords.sign(key, text.substr(0, dot))));
}

}  // namespace conclave::engine
