#pragma once

#include "conclave/app/options.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "first_start.hpp"

namespace conclave::app {

/// Which cluster this member is of, and who else: from its data directory once there is one, else from the cluster that it joins,
/// else from the flags, where it is already. Blocks, with --members for as long as it takes; call before anything runs.
[[nodiscard]] Result<FirstStart> find_cluster(Options& options, LogSink& log);

}  // namespace conclave::app
