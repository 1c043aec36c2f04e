#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// The two files in the state directory through which the reboot step, as root, talks to the agent, which has the credentials.
/// The agent is drained for as long as the request exists, so the drain survives a restart and the reboot.
///
/// Jobs can write to that directory, so these functions follow no symbolic link.
namespace conclave::scheduler {

inline constexpr const char* state_default = "/var/lib/conclave-scheduler";
inline constexpr const char* state_variable = "CONCLAVE_SCHEDULER_STATE";

/// The agent's response.
struct RebootStatus {
  std::string request;  ///< the id of the request that it obeys; empty: none
  bool registered = false;
  std::vector<std::string> jobs;  ///< those that run or are not reported yet; listed only during a drain
  bool operator==(const RebootStatus&) const = default;
};

/// Durably replaces the request. `id` is not empty, and tells its response from that to an earlier request.
[[nodiscard]] Result<void> write_reboot_request(const std::filesystem::path& state, const std::string& id);
/// Succeeds if there is none.
[[nodiscard]] Result<void> remove_reboot_request(const std::filesystem::path& state);
/// The id of the request; empty if there is none.
[[nodiscard]] std::string read_reboot_request(const std::filesystem::path& state);

[[nodiscard]] Result<void> write_reboot_status(const std::filesystem::path& state, const RebootStatus& status);
[[nodiscard]] std::optional<RebootStatus> read_reboot_status(const std::filesystem::path& state);

}  // namespace conclave::scheduler
