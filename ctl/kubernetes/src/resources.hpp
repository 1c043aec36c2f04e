#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "conclave/kubernetes_api/api_client.hpp"
#include "conclave/rollout/release.hpp"

namespace conclave::kubernetes {

using Json = nlohmann::json;

/// The StatefulSets, pods and claims of one cluster. Calls other than `read` refer to the pods that it found last.
class Resources {
 public:
  /// `release` is the JSON of the template conclave.release.
  Resources(ApiClient api, const Json& release);

  /// Fills in sets and pods.
  [[nodiscard]] Result<rollout::Observation> read();
  /// The client addresses of the ready pods, comma-separated. They depend on neither DNS nor a Service.
  [[nodiscard]] std::string endpoints() const;
  /// Helm forgets what a failed revision has created, so this deletes the sets without pods.
  /// Their members must have left the cluster.
  [[nodiscard]] Result<void> delete_unwanted(const rollout::Values& values);
  /// Whether FleetLock is up to date and ready, or absent if it is not wanted.
  [[nodiscard]] Result<void> check_fleetlock(bool wanted);
  /// An eviction, so that the disruption budget orders it with the drains of nodes. `force` deletes the pod instead.
  [[nodiscard]] Result<void> restart(const std::string& pod, bool force);

  [[nodiscard]] Result<void> check_new_zones(const rollout::PodSet& set, const rollout::Observation& seen);
  /// The zones of those pods of `set` that have a volume, as far as they can be found.
  [[nodiscard]] Result<std::map<std::string, std::string>> volume_zones(const rollout::PodSet& set);
  /// The number of zones that `set` may use. It stops counting at one for each pod.
  [[nodiscard]] Result<std::size_t> zone_count(const rollout::PodSet& set, const std::map<std::string, std::string>& volumes);

 private:
  /// An empty object for one that does not exist.
  [[nodiscard]] Result<Json> call(const std::string& method, const std::string& path, const Json& body = nullptr);
  [[nodiscard]] std::string path_of(const std::string& kind) const { return "/api/v1/namespaces/" + namespace_ + "/" + kind; }
  [[nodiscard]] std::string apps_path_of(const std::string& kind) const {
    return "/apis/apps/v1/namespaces/" + namespace_ + "/" + kind;
  }

  ApiClient api_;
  std::string name_;
  std::string namespace_;
  std::string selector_;
  std::string node_selector_;
  bool reads_nodes_;
  bool allows_empty_zones_;
  std::map<std::string, Json> pods_;
};

}  // namespace conclave::kubernetes
