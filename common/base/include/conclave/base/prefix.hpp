#pragma once

#include <string>

#include "conclave/base/bytes.hpp"

namespace conclave {

/// The smallest string that is greater than all that begin with `prefix`; empty: there is none.
[[nodiscard]] std::string end_of_prefix(ByteView prefix);

}  // namespace conclave
