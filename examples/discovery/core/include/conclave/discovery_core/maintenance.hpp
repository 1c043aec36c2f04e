#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/recipes_core/service_record.hpp"

/// Maintenance drains all instances of a machine. The machine's agent publishes them as draining, so that readers which know
/// nothing of maintenance leave them out as well.
namespace conclave::discovery {

/// An operator's request is the key of this prefix and the machine's name. It is below drains_prefix, which agents already may
/// read, and it names no instance, so agents that know nothing of maintenance ignore it.
inline constexpr std::string_view maintenance_prefix = "/conclave/drain/machine/";
[[nodiscard]] std::string maintenance_key(std::string_view machine);
/// Nothing if the key is not a request for maintenance.
[[nodiscard]] std::optional<std::string> machine_of_maintenance_key(std::string_view key);

/// The two causes of maintenance, each with its reason. They begin and end independently.
struct Maintenance {
  std::optional<std::string> by_operator{};
  std::optional<std::string> for_reboot{};  ///< by locksmithd's step, for a reboot or an action

  [[nodiscard]] bool is_active() const { return by_operator || for_reboot; }
  bool operator==(const Maintenance&) const = default;
};

/// Whether a drain by locksmithd's step includes `service`. An empty `drained_service` stands for the whole machine.
[[nodiscard]] inline bool drain_covers(std::string_view drained_service, std::string_view service) {
  return drained_service.empty() || drained_service == service;
}

/// Adds a metadata field for each active cause.
void store_maintenance(const Maintenance& maintenance, std::map<std::string, std::string>& meta);
/// Inactive unless the instance is draining.
[[nodiscard]] Maintenance maintenance_in(const recipes::core::ServiceRecord& record);
/// Such as "new disk; rollout: kernel update". Empty if the maintenance is not active.
[[nodiscard]] std::string describe(const Maintenance& maintenance);

}  // namespace conclave::discovery
