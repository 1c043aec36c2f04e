#include "spelling.hpp"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>

#include "conclave/base/format.hpp"
#include "conclave/base/text.hpp"
#include "conclave/discovery_core/dns_names.hpp"

namespace conclave::discovery::templates {
namespace {

constexpr std::size_t host_name_bytes_max = 253;
constexpr std::size_t quoted_bytes_max = 100;

bool is_label_character(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_'; }
bool is_capital_hex(char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'F'); }

/// Control characters, and the characters that YAML refuses or takes for line ends.
bool needs_escape(char32_t point) {
  return point < 0x20 || (point >= 0x7F && point <= 0x9F) || point == 0x2028 || point == 0x2029 || point == 0xFEFF ||
         point == 0xFFFE || point == 0xFFFF;
}

}  // namespace

std::string word_of(std::string_view text) {
  std::string word;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool looks_escaped = c == '_' && i + 2 < text.size() && is_capital_hex(text[i + 1]) && is_capital_hex(text[i + 2]);
    if ((is_label_character(c) || c == '.') && !looks_escaped) {
      word += c;
    } else {
      word += formatted("_{:02X}", static_cast<unsigned char>(c));
    }
  }
  return word;
}

void append_escaped(std::string& output, std::string_view text) {
  while (!text.empty()) {
    const Utf8Character character = first_character(text);
    if (text.front() == '\n') {
      output += "\\n";
    } else if (character.valid && needs_escape(character.point)) {
      output += formatted("\\u{:04X}", std::uint32_t{character.point});
    } else {
      if (text.front() == '"' || text.front() == '\\') output += '\\';
      output += text.substr(0, character.bytes);
    }
    text.remove_prefix(character.bytes);
  }
}

std::string in_quotes(std::string_view text) {
  std::string result = "'";
  while (!text.empty() && result.size() < quoted_bytes_max) {
    const Utf8Character character = first_character(text);
    if (character.valid) {
      append_escaped(result, text.substr(0, character.bytes));
    } else {
      result += formatted("\\x{:02X}", static_cast<unsigned char>(text.front()));
    }
    text.remove_prefix(character.bytes);
  }
  return result + (text.empty() ? "'" : "...'");
}

bool is_dotted_name(std::string_view text) {
  return !text.empty() && text.size() <= host_name_bytes_max && text.front() != '.' && text.back() != '.' &&
         text.find("..") == std::string_view::npos &&
         std::all_of(text.begin(), text.end(), [](char c) { return is_label_character(c) || c == '.'; });
}

std::optional<std::string> address_problem(const std::string& address) {
  if (auto problem = dns_address_problem(address)) return problem;
  // The C library reads 0x7f000001 as an IPv4 address.
  if (in_addr number{}; is_host_name(address) && inet_aton(address.c_str(), &number) != 0)
    return "it is an IP address in an obsolete notation";
  return std::nullopt;
}

bool is_host_name(const std::string& address) { return address_bytes(address).empty(); }

}  // namespace conclave::discovery::templates
