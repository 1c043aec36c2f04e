#pragma once

#include <string>

#include "conclave/base/result.hpp"

namespace conclave::scheduler {

/// The time zone to store in a schedule, as a name of the zone database, so that it means the same on every scheduler's machine.
/// `flag` is the value of --time-zone. If it is empty or "localtime", the zone is the one that `date` uses here: that of TZ, or
/// else of /etc/localtime. Errors: invalid_argument if the zone is unknown or has no name.
[[nodiscard]] Result<std::string> schedule_zone(const std::string& flag);

}  // namespace conclave::scheduler
