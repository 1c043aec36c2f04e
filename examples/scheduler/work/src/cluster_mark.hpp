#pragma once

#include "conclave/recipes_core/call.hpp"
#include "conclave/scheduler_core/keys.hpp"

namespace conclave::scheduler {

/// Stores the id of the cluster. If another id was there, the cluster has been restored or recovered, and this records that too.
/// Leaders, agents and submitters call it before they act, so whatever is older than that record comes from the backup.
[[nodiscard]] recipes::core::Task<Result<bool>> mark_cluster(recipes::core::Store& store, Keys keys, recipes::core::Call call);

/// Records a rollback of the cluster's disks like a restore, unless another agent has done so since `after_ms`.
[[nodiscard]] recipes::core::Task<Result<bool>> mark_rollback(recipes::core::Store& store, Keys keys, std::int64_t after_ms,
                                                              recipes::core::Call call);

}  // namespace conclave::scheduler
