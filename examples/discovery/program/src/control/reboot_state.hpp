#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <string_view>

#include "conclave/base/result.hpp"
#include "conclave/discovery_core/availability.hpp"
#include "conclave/discovery_core/reboot_step.hpp"

/// What the reboot step and the agent exchange, as JSON. The step writes its state to a file in the agent's state directory. The
/// agent reads that file when it starts and before it answers a request for its status.
namespace conclave::discovery {

/// A missing file is an empty state.
[[nodiscard]] Result<RebootState> read_reboot_state(const std::filesystem::path& directory);
/// Atomic and durable. An empty state removes the file.
[[nodiscard]] Result<void> write_reboot_state(const std::filesystem::path& directory, const RebootState& state);

/// HealthAnswer::regressed. It has a file of its own, because `health` may run at the same time as the actions that change the
/// state.
[[nodiscard]] Result<std::set<InstanceName>> read_regressed(const std::filesystem::path& directory);
[[nodiscard]] Result<void> write_regressed(const std::filesystem::path& directory, const std::set<InstanceName>& names);

[[nodiscard]] std::string agent_status_json(const AgentStatus& status);
[[nodiscard]] Result<AgentStatus> agent_status_from(std::string_view text);

[[nodiscard]] std::string refusal_json(const Refusal& refusal);
[[nodiscard]] Result<Refusal> refusal_from_json(std::string_view text);

/// Exists from an agent's start until it has deregistered its instances, so also while it has crashed or restarts.
[[nodiscard]] inline std::filesystem::path in_use_marker(const std::filesystem::path& directory) { return directory / "in-use"; }
/// Exists if the machine was in an operator's maintenance when the last agent was told to stop.
[[nodiscard]] inline std::filesystem::path maintenance_marker(const std::filesystem::path& directory) {
  return directory / "stopped-in-maintenance";
}
/// Exists from when an agent is told to deregister, other than during a reboot's drain, until the next agent starts.
[[nodiscard]] inline std::filesystem::path retired_marker(const std::filesystem::path& directory) { return directory / "retired"; }

}  // namespace conclave::discovery
