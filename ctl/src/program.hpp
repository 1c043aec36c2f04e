#pragma once

namespace conclave::ctl {

/// Runs conclavectl and returns its exit code.
[[nodiscard]] int run_program(int argc, char** argv);

}  // namespace conclave::ctl
