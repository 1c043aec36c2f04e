#pragma once

#include <string>
#include <string_view>

namespace conclave {

enum class HexCase { upper, lower };

/// Replaces each byte with '%' and two hexadecimal digits, except the printable ASCII characters that `reserved` does not list.
/// A '%' is always replaced.
[[nodiscard]] std::string percent_encode(std::string_view text, std::string_view reserved, HexCase digits = HexCase::upper);

}  // namespace conclave
