#pragma once

#include <string>
#include <string_view>

#include "conclave/base/result.hpp"

namespace conclave::locksmith::ctl {

/// The JSON of a file that people wrote, however it was saved (decode_text()), for a reader that knows what should be in it.
/// `name`: of the file, for messages. Errors: malformed, "NAME:LINE: " and why it is no JSON.
[[nodiscard]] Result<std::string> read_json_text(std::string_view bytes, std::string_view name);

}  // namespace conclave::locksmith::ctl
