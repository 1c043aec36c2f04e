#pragma once

#include <optional>
#include <string>

#include "conclave/base/bytes.hpp"

namespace conclave {

/// Two digits from 0 to f for each byte.
[[nodiscard]] std::string to_hex(ByteView bytes);
/// Nothing: the text is not of that form.
[[nodiscard]] std::optional<std::string> from_hex(ByteView text);

}  // namespace conclave
