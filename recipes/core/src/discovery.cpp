#include "conclave/recipes_core/discovery.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace conclave::recipes::core {

namespace {

/// Records of other programs may lack the address, or have something else for a port. Nobody must pick those.
ServiceRecord unhealthy_if_unreadable(ServiceRecord record, std::string_view text) {
  if (record.state != ServiceState::up || (!record.address.empty() && record.port != 0)) return record;
  auto json = nlohmann::json::parse(std::string_view(text), nullptr, false);
  const bool has_bad_port = record.port == 0 && json.contains("port") && json["port"] != 0;
  if (has_bad_port || !json["address"].is_string()) record.state = ServiceState::unhealthy;
  return record;
}

}  // namespace

std::optional<Instance> instance_in(const KeyValue& kv, const std::string& directory) {
  auto record = service_from_json(kv.value);
  if (!record) return std::nullopt;
  return Instance{kv.key.substr(directory.size()), unhealthy_if_unreadable(std::move(*record), kv.value), kv.create_revision};
}

std::vector<Instance> instances_in(const KeyMap& keys, const std::string& directory) {
  std::vector<Instance> instances;
  for (auto it = keys.lower_bound(directory); it != keys.end() && it->first.starts_with(directory); ++it)
    if (auto instance = instance_in(it->second, directory)) instances.push_back(std::move(*instance));
  return instances;
}

}  // namespace conclave::recipes::core
