#include "conclave/rollout/checks.hpp"

#include "conclave/base/assert.hpp"

namespace conclave::rollout {
namespace {

PodSet installed(const PodSet& wanted, const Observation& seen) {
  const auto found = std::ranges::find(seen.sets, wanted.name, &PodSet::name);
  return found == seen.sets.end() ? PodSet{wanted.name} : *found;
}

bool has_pod(const PodSet& set, const std::string& pod) { return std::ranges::count(set.pod_names(), pod) > 0; }

std::string access_mismatch(const Values& wanted, const Observation& seen) {
  if (seen.members.empty() || seen.access_control == wanted.access_control) return {};
  return wanted.access_control
             ? "auth.enabled is true, but the cluster has access control off; turn it on first "
               "(docs/operate/kubernetes.md#credentials)"
             : "auth.enabled is false, but the cluster has access control on; run `conclavectl auth disable` first";
}

/// Pods that may vote must leave the cluster before they are deleted, and the members that stay must be able to go on alone.
std::string shrink_refusal(const Values& wanted, const Observation& seen) {
  const PodSet& members = wanted.sets[0];
  const PodSet& spares = wanted.sets[1];
  if (members.count >= installed(members, seen).count && spares.count >= installed(spares, seen).count) return {};
  if (seen.members.empty())
    return "members and spares can be removed only while the cluster responds (" + seen.members_error +
           "); repair the cluster first, with members and spares unchanged";
  const auto stays = [&](const MemberHealth& member) {
    return std::ranges::any_of(wanted.sets, [&](const PodSet& set) { return has_pod(set, member.name); });
  };
  if (std::ranges::all_of(seen.members, stays)) return {};  // the pods that go have never joined
  std::vector<MemberHealth> staying;
  for (const std::string& name : members.pod_names()) {
    const auto member = std::ranges::find(seen.members, name, &MemberHealth::name);
    if (has_pod(installed(members, seen), name))
      staying.push_back(member == seen.members.end() ? MemberHealth{name, true, "it has not joined"} : *member);
  }
  const MemberHealth* const down = wanted.allow_downtime ? nullptr : other_member_down(staying, {});
  return down == nullptr
             ? ""
             : down->name + " is down, and this change removes other members; repair it first, or set allowDowntime=true";
}

}  // namespace

bool changes_pods(const PodSet& wanted, const Observation& seen) {
  const PodSet now = installed(wanted, seen);
  return now.count != wanted.count || (now.count > 0 && now.checksum != wanted.checksum);
}

bool restarts_pods(const Values& wanted, const Observation& seen) {
  return std::ranges::any_of(wanted.sets, [&](const PodSet& set) {
    const PodSet now = installed(set, seen);
    return set.count > 0 && now.count > 0 && now.checksum != set.checksum;
  });
}

std::string refusal(const Values& wanted, const Observation& seen) {
  CONCLAVE_ASSERT_MSG(wanted.sets.size() == 3, "the chart has members, spares and replicas");
  if (std::string why = access_mismatch(wanted, seen); !why.empty()) return why;
  if (std::string why = shrink_refusal(wanted, seen); !why.empty()) return why;
  // For a cluster that is down, the change may be the repair.
  if (!seen.any_ready() || wanted.allow_downtime || !restarts_pods(wanted, seen)) return {};
  if (seen.members.empty())
    return "the cluster cannot be reached with these values of tls and auth: " + seen.members_error +
           (wanted.access_control ? "" : "; to turn access control off, run `conclavectl auth disable` first") +
           " (docs/operate/kubernetes.md#credentials)";
  for (const Pod& pod : seen.pods) {
    if (pod.node_lost && std::ranges::any_of(wanted.sets, [&](const PodSet& set) { return has_pod(set, pod.name); }))
      return "the node of " + pod.name +
             " is down, and this change restarts the other pods; wait for it, or set allowDowntime=true";
  }
  return {};
}

std::vector<std::string> new_zones(const PodSet& wanted, const Observation& seen) {
  std::vector<std::string> zones = wanted.zones;
  for (const PodSet& set : seen.sets)
    for (const std::string& zone : set.zones) std::erase(zones, zone);
  return zones;
}

std::string placement_refusal(const PodSet& wanted, bool spread_required, const std::map<std::string, std::string>& volumes,
                              std::size_t zone_count) {
  constexpr const char* way_out = "; move members first, with zoneSpread=preferred (docs/operate/kubernetes.md#change-the-zones)";
  std::map<std::string, std::size_t> by_zone;
  std::size_t above_share = 0;
  for (const auto& [pod, zone] : volumes) {
    CONCLAVE_ASSERT_MSG(zone_count > 0, "the zone of a volume counts");
    const std::string place = std::string("the volume of ").append(pod).append(" is in ").append(zone);
    if (!wanted.zones.empty() && std::ranges::count(wanted.zones, zone) == 0)
      return place + ", which is not among its zones" + way_out;
    const std::size_t share = wanted.count / zone_count;
    const std::size_t count = ++by_zone[zone];
    if (spread_required && count > share && (count > share + 1 || ++above_share > wanted.count % zone_count))
      return place + ", which has too many for an even spread over " + std::to_string(zone_count) + " zones" + way_out;
  }
  return {};
}

std::string unfinished(const Values& wanted, const Observation& seen) {
  for (const PodSet& set : wanted.sets)
    if (changes_pods(set, seen)) return "the StatefulSet " + set.name + " does not have these values";
  for (const Pod& pod : seen.pods)
    if (!pod.ready) return pod.name + " is not ready; see `kubectl " + (pod.started ? "logs " : "describe pod ") + pod.name + "`";
  for (const Pod& pod : seen.pods)
    if (pod.outdated)
      return pod.name + " has not been restarted; see `kubectl logs deployment/" + wanted.sets[0].name + "-updater`";
  if (seen.members.empty()) return "the cluster does not respond: " + seen.members_error;
  if (const MemberHealth* const down = other_member_down(seen.members, {})) return down->name + " is down: " + down->problem;
  return access_mismatch(wanted, seen);
}

}  // namespace conclave::rollout
