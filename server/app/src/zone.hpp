#pragma once

#include <string>
#include <string_view>

#include "conclave/app/options.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/raft/core.hpp"

/// Where a member's zone comes from.
namespace conclave::app {

/// Whether `text` is a value of a Kubernetes label, and not empty.
[[nodiscard]] bool is_zone_name(std::string_view text);
/// Whether `text` has the letters and the length of a Node's name, and so needs no escaping in a URL.
[[nodiscard]] bool is_node_name(std::string_view text);

/// With --kubernetes-node and without --zone, sets `options.zone` from the Node's label. If the Node cannot be read, it warns and
/// sets `options.keeps_recorded_zone`. Blocks for about ten seconds at most.
void find_zone(Options& options, LogSink& log);

/// The zone in the newest record of `self` that the data directory holds; empty: none.
[[nodiscard]] std::string recorded_zone(const raft::Recovered& recovered, MemberId self);

}  // namespace conclave::app
