#include "zone.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

#include "conclave/json/parse.hpp"
#include "conclave/kubernetes_api/api_client.hpp"
#include "conclave/options/kubernetes_names.hpp"

namespace conclave::app {
namespace {

using kubernetes::zone_label;

/// A refusal is tried again too: the permission may have been granted a moment ago, together with the pod.
constexpr int node_tries_max = 3;
constexpr milliseconds node_retry_pause(300);

std::string advice_for_status(long status) {
  if (status == 401) return "; the service account's token was refused";
  if (status == 403) return "; give the pod's service account a ClusterRole with `get` on nodes";
  return status == 404 ? "; there is no such Node" : "";
}

/// Empty if the Node has no such label.
Result<std::string> zone_in(const kubernetes::ApiResponse& response) {
  if (response.status != 200)
    return fail(Errc::io_error, "HTTP status " + std::to_string(response.status) + advice_for_status(response.status));
  const auto node = parse_json<nlohmann::json>(response.body, nullptr, false);
  if (!node.contains("kind") || node["kind"] != "Node" || !node.contains("metadata"))
    return fail(Errc::malformed, "the response is not a Node");
  const nlohmann::json& metadata = node["metadata"];
  if (!metadata.contains("labels") || !metadata["labels"].contains(zone_label)) return std::string();
  const auto* const zone = metadata["labels"][zone_label].get_ptr<const std::string*>();
  if (zone == nullptr || (!zone->empty() && !options::is_zone_name(*zone)))
    return fail(Errc::malformed, std::string("the label ") + zone_label + " has an invalid value");
  return *zone;
}

Result<std::string> zone_of_node(const Options& options) {
  auto api = kubernetes::ApiClient::open(options.kubernetes_account_dir);
  if (!api) return fail(api.error());
  const std::string path = "/api/v1/nodes/" + options.kubernetes_node;
  for (int tries = 1;; ++tries) {
    const auto response = api->send("GET", path);
    auto zone = response ? zone_in(*response) : Result<std::string>(fail(response.error()));
    if (zone) return zone;
    if (tries == node_tries_max) return fail(zone.error().code, "GET " + api->url() + path + ": " + zone.error().context);
    std::this_thread::sleep_for(node_retry_pause);
  }
}

}  // namespace

std::optional<std::string> find_zone(const Options& options, LogSink& log) {
  if (!options.zone.empty() || options.kubernetes_node.empty()) return options.zone;
  const auto zone = zone_of_node(options);
  if (!zone) {
    log.warning("cannot read the zone from Kubernetes; keeping the zone that the cluster has recorded for this member, if any",
                {{"node", options.kubernetes_node}, {"why", zone.error().context}});
  } else if (zone->empty()) {
    log.warning("this member has no zone", {{"node", options.kubernetes_node}, {"why", std::string("no label ") + zone_label}});
  } else {
    log.info("zone read from Kubernetes", {{"node", options.kubernetes_node}, {"zone", *zone}});
  }
  return zone ? std::optional(*zone) : std::nullopt;
}

}  // namespace conclave::app
