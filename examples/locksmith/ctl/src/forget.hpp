#pragma once

#include <string>

#include "session.hpp"

namespace conclave::locksmith::ctl {

/// Removes a retired machine from its group, and then from the programs that have a reboot step on this machine. The steps do that
/// with their own logins, because locksmith's role cannot write their keys. It may be repeated. Returns the exit code.
int forget_everywhere(Session& session, const std::string& name);

}  // namespace conclave::locksmith::ctl
