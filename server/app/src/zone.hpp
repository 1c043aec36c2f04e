#pragma once

#include <optional>
#include <string>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"

/// Where a member's zone comes from.
namespace conclave::app {

/// --zone, or else the label of --kubernetes-node. If the Node cannot be read, it warns and gives nothing: then the recorded zone
/// counts. Blocks for about ten seconds at most.
[[nodiscard]] std::optional<std::string> find_zone(const Options& options, LogSink& log);

}  // namespace conclave::app
