#pragma once

#include <chrono>
#include <string>

#include "conclave/client.hpp"

/// A cluster that was restored or rolled back may have forgotten slots and pauses. A FleetLock machine has no daemon that could
/// notice, so the server pauses its group until an operator has looked.
namespace conclave::locksmith::fleetlock {

/// Pauses the group if its last slot was granted in another cluster and nobody has resumed it since. `has_seen_replacement`: this
/// process saw the cluster being replaced, which is all that shows a rollback. Blocks.
[[nodiscard]] Result<void> pause_if_slots_may_be_lost(Client& client, const std::string& group, bool has_seen_replacement,
                                                      std::chrono::milliseconds timeout);

}  // namespace conclave::locksmith::fleetlock
