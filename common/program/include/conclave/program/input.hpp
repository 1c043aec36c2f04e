#pragma once

#include <cstddef>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::program {

/// Reads a whole file, or standard input for "-", and stops as soon as it is larger than `bytes_max`. Errors: too_large; io_error.
/// Both name the input.
[[nodiscard]] Result<std::string> read_input(const std::string& path, std::size_t bytes_max);

}  // namespace conclave::program
