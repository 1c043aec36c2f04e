#pragma once

#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// conclaved, whose code knows what a data directory holds and which versions fit together.
namespace conclave::ctl {

/// Where it was installed with this program, else its name, to be looked for in PATH.
[[nodiscard]] std::string path_of_conclaved();

/// What a program prints on standard output when it ends with 0. io_error: it cannot be run, or ends otherwise.
[[nodiscard]] Result<std::string> output_of(const std::vector<std::string>& command);

}  // namespace conclave::ctl
