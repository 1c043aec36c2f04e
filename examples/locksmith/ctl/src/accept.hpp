#pragma once

#include <string>
#include <vector>

#include "session.hpp"

namespace conclave::locksmith::ctl {

/// `locksmithctl accept`; without names, `accept --all`. Returns the exit code.
[[nodiscard]] int accept_machines(Session& session, const std::vector<std::string>& names);

}  // namespace conclave::locksmith::ctl
