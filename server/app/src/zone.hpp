#pragma once

#include <optional>
#include <string>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/raft/core.hpp"

/// Where a member's zone comes from.
namespace conclave::app {

/// --zone, or else the label of --kubernetes-node. If the Node cannot be read, it warns and gives nothing: then the recorded zone
/// counts. Blocks for about ten seconds at most.
[[nodiscard]] std::optional<std::string> find_zone(const Options& options, LogSink& log);

/// The zone in the newest record of `self` that the data directory holds; empty: none.
[[nodiscard]] std::string recorded_zone(const raft::Recovered& recovered, MemberId self);

}  // namespace conclave::app
