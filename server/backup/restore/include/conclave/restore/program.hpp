#pragma once

#include <string>
#include <vector>

namespace conclave::restore {

/// Runs conclave-restore with the arguments after its name, and returns the exit code.
[[nodiscard]] int run_program(const std::vector<std::string>& words);

}  // namespace conclave::restore
