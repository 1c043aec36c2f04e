#include "resources.hpp"

#include <absl/strings/str_join.h>

#include <set>

#include "conclave/json/parse.hpp"
#include "conclave/rollout/checks.hpp"

namespace conclave::kubernetes {
namespace {

constexpr const char* cluster_label = "conclave/cluster";

/// The API leaves out fields that are empty or zero.
template <class T = std::string>
T field(const Json& object, const char* path) {
  const Json::json_pointer pointer(path);
  return object.contains(pointer) ? object[pointer].get<T>() : T();
}

std::string label_of(const Json& object, const char* name) {
  return field<std::map<std::string, std::string>>(object, "/metadata/labels")[name];
}

bool has_condition(const Json& pod, const char* type) {
  return std::ranges::any_of(field<std::vector<Json>>(pod, "/status/conditions"),
                             [&](const Json& condition) { return condition["type"] == type && condition["status"] == "True"; });
}

bool is_terminating(const Json& pod) { return pod.is_null() || pod["metadata"].contains("deletionTimestamp"); }
bool is_ready(const Json& pod) { return !is_terminating(pod) && has_condition(pod, "Ready"); }

std::vector<std::string> zones_of_set(const Json& set) {
  const auto required =
      field<Json>(set, "/spec/template/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution");
  for (const Json& expression : field<std::vector<Json>>(required, "/nodeSelectorTerms/0/matchExpressions"))
    if (field(expression, "/key") == zone_label) return field<std::vector<std::string>>(expression, "/values");
  return {};
}

rollout::Pod pod_state(const std::string& name, const Json& pod, const Json& set) {
  rollout::Pod state{name};
  state.outdated = !pod.is_null() && label_of(pod, "controller-revision-hash") != field(set, "/status/updateRevision");
  state.started = std::ranges::any_of(field<std::vector<Json>>(pod, "/status/containerStatuses"), [](const Json& container) {
    return container["name"] == "conclaved" && field<bool>(container, "/started");
  });
  state.terminating = is_terminating(pod);
  state.ready = is_ready(pod);
  // The node controller changes only Ready, and a kubelet that runs changes both.
  state.node_lost = !has_condition(pod, "Ready") && has_condition(pod, "ContainersReady");
  return state;
}

}  // namespace

Resources::Resources(ApiClient api, const Json& release)
    : api_(std::move(api)),
      name_(release.at("name")),
      namespace_(release.at("namespace")),
      selector_("?labelSelector=app.kubernetes.io/name=conclave,app.kubernetes.io/instance=" + field(release, "/instance")),
      reads_nodes_(field<bool>(release, "/readNodeZone")),
      allows_empty_zones_(field<bool>(release, "/allowEmptyZones")) {
  for (const auto& [key, value] : field<std::map<std::string, std::string>>(release, "/nodeSelector"))
    node_selector_.append(",").append(key).append("=").append(value);
}

Result<Json> Resources::call(const std::string& method, const std::string& path, const Json& body) {
  const auto response = api_.send(method, path, body.is_null() ? "" : body.dump());
  if (!response) return fail(response.error().code, method + " " + path + ": " + response.error().context);
  if (response->status == 404) return Json::object();
  Json json = parse_json<Json>(response->body, nullptr, false);
  if (response->status / 100 == 2 && json.is_object()) return json;
  return fail(Errc::io_error,
              method + " " + path + ": HTTP status " + std::to_string(response->status) + ": " + field(json, "/message"));
}

/// The sets are read after the pods, so that their counts are at least as new.
Result<rollout::Observation> Resources::read() {
  const auto pods = call("GET", path_of("pods") + selector_);
  const auto sets = pods ? call("GET", apps_path_of("statefulsets") + selector_) : pods;
  if (!sets) return fail(sets.error());
  pods_.clear();
  for (const Json& pod : field<std::vector<Json>>(*pods, "/items"))
    if (field(pod, "/spec/subdomain") == name_ + "-peers") pods_[field(pod, "/metadata/name")] = pod;
  rollout::Observation seen;
  for (const Json& set : field<std::vector<Json>>(*sets, "/items")) {
    if (field(set, "/spec/serviceName") != name_ + "-peers") continue;
    const rollout::PodSet& added =
        seen.sets.emplace_back(rollout::PodSet{field(set, "/metadata/name"), field<std::size_t>(set, "/spec/replicas"),
                                               field(set, "/metadata/annotations/checksum~1pod"), zones_of_set(set)});
    if (field<int>(set, "/status/observedGeneration") != field<int>(set, "/metadata/generation"))
      return fail(Errc::timeout, "Kubernetes has not yet acted on the StatefulSet " + added.name);
    const auto first = std::ssize(seen.pods);
    for (const std::string& name : added.pod_names())
      seen.pods.push_back(pod_state(name, pods_.contains(name) ? pods_[name] : Json(), set));
    const std::ranges::subrange own(seen.pods.begin() + first, seen.pods.end());
    // The controller's counts need no clock of ours.
    const bool settled = field<int>(set, "/status/availableReplicas") >= std::ranges::count_if(own, &rollout::Pod::ready);
    for (rollout::Pod& pod : own) pod.settled = pod.ready && settled;
  }
  return seen;
}

std::string Resources::endpoints() const {
  std::vector<std::string> addresses;
  for (const auto& [name, pod] : pods_) {
    const std::string host = field(pod, "/status/podIP");
    if (is_ready(pod)) addresses.push_back((host.find(':') == std::string::npos ? host : "[" + host + "]") + ":7400");
  }
  return absl::StrJoin(addresses, ",");
}

Result<void> Resources::delete_unwanted(const rollout::Values& values) {
  for (const rollout::PodSet& set : values.sets) {
    const std::string path = apps_path_of("statefulsets/") + set.name;
    auto found = call("GET", path);
    if (found && set.count == 0 && field(*found, "/spec/serviceName") == name_ + "-peers") found = call("DELETE", path);
    if (!found) return fail(found.error());
  }
  return {};
}

Result<void> Resources::check_fleetlock(bool wanted) {
  const std::string name = name_ + "-fleetlock";
  const auto found = call("GET", apps_path_of("deployments/") + name);
  if (!found) return fail(found.error());
  if (!wanted && (label_of(*found, cluster_label) != name_ || is_terminating(*found))) return {};
  if (!wanted)
    return fail(Errc::invalid_argument,
                "a failed revision has left FleetLock; run `kubectl delete deployment,service " + name + "`");
  const auto number = [&](const char* path) { return field<int>(*found, path); };
  if (number("/status/observedGeneration") == number("/metadata/generation") && number("/status/readyReplicas") > 0 &&
      number("/status/updatedReplicas") == number("/status/replicas"))
    return {};
  return fail(Errc::timeout,
              name + " is not ready; see `kubectl logs deployment/" + name + "`, and restart it if its user is gone");
}

Result<void> Resources::check_new_zones(const rollout::PodSet& set, const rollout::Observation& seen) {
  if (!reads_nodes_ || allows_empty_zones_ || set.count == 0) return {};
  for (const std::string& zone : rollout::new_zones(set, seen)) {
    const auto nodes = call("GET", std::string("/api/v1/nodes?limit=1&labelSelector=") + zone_label + "=" + zone + node_selector_);
    if (!nodes) return fail(nodes.error());
    if (field<Json>(*nodes, "/items/0").is_null())
      return fail(Errc::invalid_argument, "no node for " + set.name + " is in the zone " + zone +
                                              "; correct the zones, start a node there, or set allowEmptyZones");
  }
  return {};
}

Result<void> Resources::restart(const std::string& pod, bool force) {
  const Json options{{"preconditions", {{"uid", field(pods_.at(pod), "/metadata/uid")}}}};
  const Json eviction{{"apiVersion", "policy/v1"}, {"kind", "Eviction"}, {"metadata", {{"name", pod}}}, {"deleteOptions", options}};
  const std::string path = path_of("pods/") + pod;
  return (force ? call("DELETE", path, options) : call("POST", path + "/eviction", eviction)).transform([](const Json&) {});
}

Result<std::map<std::string, std::string>> Resources::volume_zones(const rollout::PodSet& set) {
  std::map<std::string, std::string> zones;
  for (const std::string& name : set.pod_names()) {
    const Json pod = pods_.contains(name) ? pods_[name] : Json();
    const auto claim = call("GET", path_of("persistentvolumeclaims/data-") + name);
    if (!claim) return fail(claim.error());
    std::string node = field(pod, "/spec/nodeName");
    if (node.empty()) node = field(*claim, "/metadata/annotations/volume.kubernetes.io~1selected-node");
    const auto labelled = reads_nodes_ && !node.empty() ? call("GET", "/api/v1/nodes/" + node) : Result<Json>(pod);
    if (!labelled) return fail(labelled.error());
    if (std::string zone = label_of(*labelled, zone_label); !zone.empty()) zones[name] = std::move(zone);
  }
  return zones;
}

/// One node of each zone is read, however many there are.
Result<std::size_t> Resources::zone_count(const rollout::PodSet& set, const std::map<std::string, std::string>& volumes) {
  if (!set.zones.empty()) return set.zones.size();
  std::set<std::string> zones;
  for (const auto& [pod, zone] : volumes) zones.insert(zone);
  while (reads_nodes_ && !zones.empty() && zones.size() < set.count) {
    const auto nodes = call("GET", std::string("/api/v1/nodes?limit=1&labelSelector=") + zone_label + "," + zone_label +
                                       "+notin+(" + absl::StrJoin(zones, ",") + ")" + node_selector_);
    if (!nodes) return fail(nodes.error());
    const std::string zone = label_of(field<Json>(*nodes, "/items/0"), zone_label);
    if (zone.empty() || !zones.insert(zone).second) break;
  }
  return zones.size();
}

}  // namespace conclave::kubernetes
