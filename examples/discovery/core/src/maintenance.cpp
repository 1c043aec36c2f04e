#include "conclave/discovery_core/maintenance.hpp"

#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* operator_reason_field = "maintenance_reason";
constexpr const char* reboot_reason_field = "reboot_reason";

}  // namespace

std::string maintenance_key(std::string_view machine) { return std::string(maintenance_prefix).append(machine); }

std::optional<std::string> machine_of_maintenance_key(std::string_view key) {
  // The drain requests of a service named "machine" have the same prefix.
  if (!key.starts_with(maintenance_prefix) || instance_name(key, drains_prefix)) return std::nullopt;
  return std::string(key.substr(maintenance_prefix.size()));
}

void store_maintenance(const Maintenance& maintenance, std::map<std::string, std::string>& meta) {
  if (maintenance.by_operator) meta[operator_reason_field] = *maintenance.by_operator;
  if (maintenance.for_reboot) meta[reboot_reason_field] = *maintenance.for_reboot;
}

Maintenance maintenance_in(const recipes::core::ServiceRecord& record) {
  if (record.state != recipes::core::ServiceState::draining) return {};
  const auto reason = [&record](const char* field) {
    const auto found = record.meta.find(field);
    return found == record.meta.end() ? std::nullopt : std::optional(found->second);
  };
  return {reason(operator_reason_field), reason(reboot_reason_field)};
}

std::string describe(const Maintenance& maintenance) {
  std::string text;
  if (maintenance.by_operator) text = maintenance.by_operator->empty() ? "no reason given" : *maintenance.by_operator;
  if (!maintenance.for_reboot) return text;
  text += text.empty() ? "rollout" : "; rollout";
  return maintenance.for_reboot->empty() ? text : text + ": " + *maintenance.for_reboot;
}

}  // namespace conclave::discovery
