#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/http/metrics.hpp"
#include "conclave/locksmith_core/machine_status.hpp"

/// Groups and their machines as Prometheus metrics. examples/locksmith/monitoring.md lists them.
namespace conclave::locksmith::metrics {

/// A daemon exports at most this many machines besides its own, so the series of a group grow linearly with its size.
inline constexpr std::size_t neighbours_max = 8;

/// Adds whether the exporter could read the cluster.
void add_up(http::MetricsPage& page, bool is_up);

/// Adds the group and all its machines. For a group that could not be read it adds only that fact.
void add_group(http::MetricsPage& page, const std::string& name, const Result<GroupView>& view, WallMillis now);

/// The same, but of the machines only those of select_neighbours().
void add_group_for(http::MetricsPage& page, const std::string& name, const Result<GroupView>& view, std::string_view own_machine,
                   WallMillis now);

/// The machine `own_machine`, and up to neighbours_max others: first those that stop a rollout, then those in other trouble, then
/// those on trial, then those that hold a slot or wait. Within each class the ids after `own_machine` come first, wrapping around,
/// so that the daemons of a large group name different machines. `machines` is sorted by id.
[[nodiscard]] std::vector<MachineStatus> select_neighbours(std::vector<MachineStatus> machines, std::string_view own_machine);

}  // namespace conclave::locksmith::metrics
