#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/recipes_core/key_map.hpp"
#include "conclave/recipes_core/service_record.hpp"

/// The keys of registered services; docs/internals/recipes.md describes their layout.
namespace conclave::discovery {

inline constexpr std::string_view services_prefix = "/conclave/service/";
/// Each drain request is a key below this prefix, named like its instance below services_prefix. These keys have no lease.
inline constexpr std::string_view drains_prefix = "/conclave/drain/";

/// Metadata fields that agents add for operators.
inline constexpr const char* checks_field = "checks";    ///< the list of checks
inline constexpr const char* failing_field = "failing";  ///< the check that currently fails, with its error
inline constexpr const char* failed_field = "failed";    ///< the latest failure, with its time
[[nodiscard]] bool is_agent_field(std::string_view field);

struct InstanceName {
  std::string service;
  std::string id;
  auto operator<=>(const InstanceName&) const = default;
};
/// Nothing if the key does not name an instance below `prefix`.
[[nodiscard]] std::optional<InstanceName> instance_name(std::string_view key, std::string_view prefix = services_prefix);
[[nodiscard]] std::string key_of(const InstanceName& name, std::string_view prefix = services_prefix);

using Instances = std::map<std::string, recipes::core::ServiceRecord>;  ///< by id
using Services = std::map<std::string, Instances>;                      ///< by name
/// Skips keys whose values are not service records.
[[nodiscard]] Services services_in(const recipes::core::KeyMap& keys);

/// The instances that have one of `tags`, in any case as in DNS, and only the services that have such an instance. No tags, or
/// the tag "*", select all.
[[nodiscard]] Services select_by_tags(Services services, const std::vector<std::string>& tags);

/// The machine on which the record's owner runs.
[[nodiscard]] std::string machine_of(const recipes::core::ServiceRecord& record);
/// Whether an agent registered the instance, and not its own program.
[[nodiscard]] bool has_agent(const recipes::core::ServiceRecord& record);

[[nodiscard]] std::string_view name_of(recipes::core::ServiceState state);
/// Whether the instance should receive new traffic.
[[nodiscard]] bool accepts_traffic(const recipes::core::ServiceRecord& record);

/// How a reader is to treat an instance's record; see OutageFilter.
enum class Standing : std::uint8_t {
  live,    ///< the store has it
  needed,  ///< kept through an outage, and its service has too few live instances
  spare,   ///< kept through an outage, but its service has enough live instances
};

}  // namespace conclave::discovery
