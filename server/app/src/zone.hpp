#pragma once

#include <string>
#include <string_view>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/raft/core.hpp"

/// Where a member's zone comes from.
namespace conclave::app {

/// With --kubernetes-node and without --zone, sets `options.zone` from the Node's label. If the Node cannot be read, it warns and
/// sets `options.keeps_recorded_zone`. Blocks for about ten seconds at most.
void find_zone(Options& options, LogSink& log);

/// The zone in the newest record of `self` that the data directory holds; empty: none.
[[nodiscard]] std::string recorded_zone(const raft::Recovered& recovered, MemberId self);

}  // namespace conclave::app
