#include "conclave/discovery_core/services.hpp"

#include <absl/strings/match.h>

#include <algorithm>

namespace conclave::discovery {

using recipes::core::ServiceState;

bool is_agent_field(std::string_view field) { return field == checks_field || field == failing_field || field == failed_field; }

std::optional<InstanceName> instance_name(std::string_view key, std::string_view prefix) {
  if (!key.starts_with(prefix)) return std::nullopt;
  key.remove_prefix(prefix.size());
  const auto end = key.find("//");
  if (end == std::string_view::npos || end == 0 || end + 2 == key.size()) return std::nullopt;
  return InstanceName{std::string(key.substr(0, end)), std::string(key.substr(end + 2))};
}

std::string key_of(const InstanceName& name, std::string_view prefix) {
  return std::string(prefix).append(name.service).append("//").append(name.id);
}

Services services_in(const recipes::core::KeyMap& keys) {
  Services services;
  for (const auto& [key, kv] : keys) {
    auto name = instance_name(key);
    auto record = name ? recipes::core::service_from_json(kv.value) : std::nullopt;
    if (record) services[std::move(name->service)].emplace(std::move(name->id), std::move(*record));
  }
  return services;
}

Services select_by_tags(Services services, const std::vector<std::string>& tags) {
  if (tags.empty() || std::ranges::find(tags, "*") != tags.end()) return services;
  const auto is_wanted = [&tags](const std::string& tag) {
    return std::ranges::any_of(tags, [&tag](const std::string& wanted) { return absl::EqualsIgnoreCase(tag, wanted); });
  };
  for (auto& [name, instances] : services)
    std::erase_if(instances, [&](const auto& instance) { return std::ranges::none_of(instance.second.tags, is_wanted); });
  std::erase_if(services, [](const auto& service) { return service.second.empty(); });
  return services;
}

std::string machine_of(const recipes::core::ServiceRecord& record) { return record.owner.substr(0, record.owner.rfind(':')); }

bool has_agent(const recipes::core::ServiceRecord& record) {
  return record.owner.find('/', record.owner.rfind(':')) != std::string::npos;
}

std::string_view name_of(ServiceState state) {
  switch (state) {
    case ServiceState::up: return "up";
    case ServiceState::draining: return "draining";
    case ServiceState::unhealthy: return "unhealthy";
  }
  return "unhealthy";
}

bool accepts_traffic(const recipes::core::ServiceRecord& record) { return record.state == ServiceState::up && record.weight > 0; }

}  // namespace conclave::discovery
