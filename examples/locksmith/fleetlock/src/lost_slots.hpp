#pragma once

#include <chrono>
#include <set>
#include <string>

#include "conclave/client.hpp"

/// A cluster that was restored or rolled back may have forgotten slots and pauses. A FleetLock machine has no daemon that could
/// notice, so the server pauses its group until an operator has looked.
namespace conclave::locksmith::fleetlock {

/// Pauses the group if its last request went to another cluster, and nobody has resumed it since. Blocks.
[[nodiscard]] Result<void> pause_if_restored(Client& client, const std::string& group, std::chrono::milliseconds timeout);

/// For a process that has seen its cluster being replaced, which is all that shows a rollback. It covers the groups in the store
/// that use FleetLock, and `asked`, which the store may have forgotten. `former` is zero if no request had shown that id. Blocks.
[[nodiscard]] Result<void> pause_after_replacement(Client& client, ClusterId former, const std::set<std::string>& asked,
                                                   std::chrono::milliseconds timeout);

}  // namespace conclave::locksmith::fleetlock
