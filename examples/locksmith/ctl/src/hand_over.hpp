#pragma once

#include <string>

#include "session.hpp"

/// `locksmithctl reboot` on a machine whose daemon runs. The daemon has the hooks, steps and gates, so it does the reboot.
namespace conclave::locksmith::ctl {

/// Whether the machine's daemon is reporting, in this boot, and would reboot it on request.
[[nodiscard]] bool has_active_daemon(const GroupView& view, const Claim& machine);

/// Requests a reboot that passes an operator's hold, and returns the exit code once the daemon has begun to drain. If the daemon is
/// still held up when `wait` has passed, or on an interrupt, the request is withdrawn, and an earlier one is put back.
[[nodiscard]] int hand_over_reboot(Session& session, const GroupView& view, const Claim& machine, const Wait& wait);

}  // namespace conclave::locksmith::ctl
