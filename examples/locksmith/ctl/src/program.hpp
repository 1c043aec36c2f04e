#pragma once

#include <functional>

namespace conclave::locksmith::ctl {

/// What the verbs know of the system that they run on.
struct Ports {
  std::function<bool()> is_superuser;
};

/// locksmithctl from its words to its exit code.
[[nodiscard]] int run_program(int argc, const char* const* argv, const Ports& ports);

}  // namespace conclave::locksmith::ctl
