#pragma once

#include <string>

#include "conclave/base/result.hpp"

namespace conclave::ctl {

/// What somebody types at the terminal, which does not show it; `twice`: it has to be typed again, so that no slip becomes a
/// password. Standard input is left alone. Errors: invalid_argument (no terminal, nothing typed, two different ones), cancelled.
[[nodiscard]] Result<std::string> ask_secret(const std::string& what, bool twice);

}  // namespace conclave::ctl
