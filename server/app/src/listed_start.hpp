#pragma once

#include "conclave/app/options.hpp"
#include "first_start.hpp"

namespace conclave::app {

/// The start of a member with --members and an empty data directory: carries out engine::StartPlan until the member has founded a
/// cluster or may join one, however long that takes, and sets the cluster in `options`. Meanwhile its ports say why it waits.
/// Errors are those that waiting does not mend: the directory, an address in use, certificate files.
[[nodiscard]] Result<FirstStart> start_as_listed(Options& options, LogSink& log);

}  // namespace conclave::app
