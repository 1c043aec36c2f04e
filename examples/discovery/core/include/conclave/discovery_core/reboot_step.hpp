#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "conclave/discovery_core/services.hpp"

/// The decisions of the step that locksmithd runs around a reboot.
namespace conclave::discovery {

struct InstanceStatus {
  std::string file;
  InstanceName name;
  std::optional<bool> is_healthy{};  ///< nothing until the checks have a result; may be inherited from an earlier agent
  bool has_passed = false;           ///< this agent has itself seen all checks pass, and they still do
  bool is_published = false;         ///< the cluster has the current state, or another machine holds the id
  std::string failing{};
  bool is_drained_by_operator = false;  ///< by its file, `drain` or `maintenance`
  bool operator==(const InstanceStatus&) const = default;
};

/// What the local agent reports to the step.
struct AgentStatus {
  bool has_started = false;  ///< false until the cluster has answered; `instances` is empty until then
  bool drains_for_reboot = false;
  std::chrono::milliseconds drain_time{};
  std::vector<InstanceStatus> instances{};
  std::map<std::string, std::string> invalid_files{};  ///< the error of each
  bool operator==(const AgentStatus&) const = default;
};

struct PassingInstance {
  std::string file;
  InstanceName name;
  bool operator==(const PassingInstance&) const = default;
};

/// What the step keeps on the machine's disk across the reboot.
struct RebootState {
  std::optional<std::string> reason{};     ///< set from `drain` until `undrain`, while the agent is to drain all instances
  std::vector<PassingInstance> passing{};  ///< before the drain; outlasts `undrain`, for `health`
  bool is_claiming = false;                ///< set while `drain` asks whether the services can spare the machine

  [[nodiscard]] bool wants_claim() const { return is_claiming || reason; }
  bool operator==(const RebootState&) const = default;
};

/// Each of these returns what the step still waits for, or nothing once it may go on.
/// The agent knows the health of all instances, so begin_drain() can record it.
[[nodiscard]] std::optional<std::string> awaited_before_drain(const AgentStatus& status);
/// The cluster has all instances as draining.
[[nodiscard]] std::optional<std::string> awaited_for_drain(const AgentStatus& status);
/// Each instance that passed before the drain passes again and is published, unless it was removed. An instance whose file has
/// become invalid does not count as removed.
[[nodiscard]] std::optional<std::string> awaited_for_health(const RebootState& state, const AgentStatus& status);

/// The answer to `check`: names an instance that fails its checks now, unless an operator has drained it.
[[nodiscard]] std::optional<std::string> failing_instance(const AgentStatus& status);

/// Names a healthy instance that would not come back, because only the running agent remembers a valid version of its file.
[[nodiscard]] std::optional<std::string> lost_by_reboot(const AgentStatus& status);

/// A repeated drain keeps the instances of the first: a hook may have stopped the services since.
[[nodiscard]] RebootState begin_drain(RebootState state, const AgentStatus& status, std::string reason);

}  // namespace conclave::discovery
