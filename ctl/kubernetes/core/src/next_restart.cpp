#include "conclave/rollout/next_restart.hpp"

#include <tuple>

namespace conclave::rollout {
namespace {

bool is_serving_voter(const Observation& seen, const Pod& pod) {
  const auto member = std::ranges::find(seen.members, pod.name, &MemberHealth::name);
  return member != seen.members.end() && member->voter && member->problem.empty();
}

/// Such a pod adds nothing to the quorum, and the new template may be its repair.
bool is_expendable(const Observation& seen, const Pod& pod, Duration outage) {
  if (pod.ready) return false;
  if (!seen.members.empty()) return !is_serving_voter(seen, pod);
  return !pod.started || (!seen.any_ready() && outage >= outage_grace);
}

/// A template that cannot start must not spread to pods that would come back with the old one.
std::string obstacle_to_repair(const Observation& seen) {
  const bool is_proven = std::ranges::any_of(seen.pods, [](const Pod& pod) { return !pod.outdated && pod.ready; });
  for (const Pod& pod : seen.pods) {
    const bool works = is_proven || (seen.members.empty() ? pod.started : pod.ready);
    if (!pod.node_lost && (pod.terminating || (!pod.outdated && !works))) return pod.name + " has not come back";
  }
  return {};
}

std::string obstacle_to_downtime(const Observation& seen, const Pod& stopping, const RestartContext& context) {
  for (const Pod& pod : seen.pods) {
    if (pod.name == stopping.name || (context.allow_downtime && pod.name != context.previous)) continue;
    if (!pod.ready) return pod.name + " is not ready";
    if (!pod.settled) return "minReadySeconds has not passed";
  }
  if (context.allow_downtime) return {};
  if (seen.members.empty()) return "the cluster does not respond: " + seen.members_error;
  return may_stop(seen.members, {stopping.name}).objection;
}

}  // namespace

RestartStep next_restart(const Observation& seen, const RestartContext& context) {
  const auto order = [&](const Pod& pod) {
    return std::tuple(pod.node_lost, !is_expendable(seen, pod, context.outage), pod.ready, is_serving_voter(seen, pod),
                      pod.name == seen.leader);
  };
  const Pod* next = nullptr;
  for (const Pod& pod : seen.pods)
    if (pod.outdated && !pod.terminating && (next == nullptr || order(pod) <= order(*next))) next = &pod;
  if (next == nullptr) return {};
  if (next->node_lost) return {{}, "the update waits: the node of " + next->name + " is down"};
  const std::string obstacle =
      is_expendable(seen, *next, context.outage) ? obstacle_to_repair(seen) : obstacle_to_downtime(seen, *next, context);
  if (obstacle.empty()) return {next->name, "restarting " + next->name};
  return {{}, "the update waits: " + obstacle};
}

}  // namespace conclave::rollout
