#include "conclave/base/percent.hpp"

#include "conclave/base/format.hpp"

namespace conclave {

std::string percent_encode(std::string_view text, std::string_view reserved, HexCase digits) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c >= ' ' && c <= '~' && c != '%' && !reserved.contains(c)) {
      encoded += c;
    } else {
      encoded += digits == HexCase::upper ? formatted("%{:02X}", byte) : formatted("%{:02x}", byte);
    }
  }
  return encoded;
}

}  // namespace conclave
