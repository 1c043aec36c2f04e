#pragma once

#include <map>
#include <string>

#include "conclave/rollout/release.hpp"

/// Whether values can be applied, and whether they hold. Each text names the cause and the way out; an empty one means yes.
namespace conclave::rollout {

/// Whether `wanted` restarts, adds or removes pods.
[[nodiscard]] bool changes_pods(const PodSet& wanted, const Observation& seen);
[[nodiscard]] bool restarts_pods(const Values& wanted, const Observation& seen);

[[nodiscard]] std::string refusal(const Values& wanted, const Observation& seen);

/// The zones of `wanted` that no installed set lists. Only these can be misspelt: another zone without nodes is down, or scaled to
/// zero.
[[nodiscard]] std::vector<std::string> new_zones(const PodSet& wanted, const Observation& seen);

/// A volume ties its pod to a zone, so a pod that restarts outside its zones, or in one with more than its share, stays Pending.
/// `volumes` has the zone of each pod that has one. `zone_count` is the number of zones that the set may use.
[[nodiscard]] std::string placement_refusal(const PodSet& wanted, bool spread_required,
                                            const std::map<std::string, std::string>& volumes, std::size_t zone_count);

/// What is missing until all pods run the wanted template and serve.
[[nodiscard]] std::string unfinished(const Values& wanted, const Observation& seen);

}  // namespace conclave::rollout
