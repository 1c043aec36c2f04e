#include "text.hpp"

#include "conclave/base/format.hpp"

namespace conclave::mvcc {

std::string in_quotes(ByteView key) {
  constexpr std::size_t shown_max = 64;
  std::string text = "\"";
  for (const char c : key.substr(0, shown_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7f && c != '"' && c != '\\') {
      text += c;
    } else {
      text += formatted("\\x{:02x}", byte);
    }
  }
  return text.append(key.size() > shown_max ? "...\"" : "\"");
}

}  // namespace conclave::mvcc
