#pragma once

#include <string>
#include <vector>

namespace conclave::restore {

/// conclave-restore: the words after its name; gives the exit code.
[[nodiscard]] int run_program(const std::vector<std::string>& words);

}  // namespace conclave::restore
