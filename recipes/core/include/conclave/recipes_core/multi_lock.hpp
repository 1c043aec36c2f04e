#pragma once

#include <string>
#include <vector>

#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/queue.hpp"

namespace conclave::recipes::core {

/// Each lock takes two of a transaction's operations.
inline constexpr std::size_t locks_at_once_max = limits::txn_ops_min / 2;

/// Takes the mutexes with these directories, which must differ; the places are in the same order.
/// conclave/recipes/multi_lock.hpp has the promises.
Task<Result<std::vector<PlacePtr>>> lock_all(HubPtr hub, KeeperOptions keeper, std::vector<std::string> directories,
                                             std::string note, Call call);

}  // namespace conclave::recipes::core
