#pragma once

#include <string>

#include "session.hpp"

/// `locksmithctl need-reboot`. Both functions return the exit code.
namespace conclave::locksmith::ctl {

/// `name` is empty for this machine.
[[nodiscard]] int request_machine_reboot(Session& session, const std::string& name, const Wish& wish);
/// FleetLock machines read no requests, and one for a machine that is not reporting would reboot it whenever it returns. So it
/// skips those.
[[nodiscard]] int request_group_reboot(Session& session, const Wish& wish);

}  // namespace conclave::locksmith::ctl
