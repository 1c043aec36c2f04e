#pragma once

#include <string>
#include <string_view>

#include "conclave/base/result.hpp"

namespace conclave::locksmith::ctl {

/// Decodes a hand-written file (see decode_text()) and checks that it is valid JSON. `name` is the file's name, for messages.
/// Errors: malformed, with "NAME:LINE: " and the cause.
[[nodiscard]] Result<std::string> read_json_text(std::string_view bytes, std::string_view name);

}  // namespace conclave::locksmith::ctl
