#pragma once

namespace conclave::ctl {

/// conclavectl: carries out what its words ask for and gives the exit code.
[[nodiscard]] int run_program(int argc, char** argv);

}  // namespace conclave::ctl
