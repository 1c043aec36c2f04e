#pragma once

#include <functional>
#include <string>

#include "conclave/locksmith_fleet/group.hpp"

/// What other machines and operators ask of the machines that are on probation (decision 0312).
namespace conclave::locksmith::fleet {

/// Asks machines on probation, other than `own`, to run their checks. Waits until each has reported, or is no longer on probation
/// because it has regressed, for example; a read of the group then has the results. False if the call ends first. `on_wait` gets
/// the name of a machine that is slow to answer.
[[nodiscard]] Task<Result<bool>> await_reports(Group group, std::string own, std::function<void(const std::string&)> on_wait,
                                               Call call);

/// Deletes the probations that a restore has brought back. Their machines may have been retired since, or lost with the cluster.
[[nodiscard]] Task<Result<bool>> end_restored_probations(Group group, Call call);

}  // namespace conclave::locksmith::fleet
