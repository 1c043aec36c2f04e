#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// The files in the state directory through which the reboot step, as root, talks to the agent, which has the credentials.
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

/// Files that hold one word.
namespace reboot_file {
/// An id, which tells the agent's response from that to an earlier request.
inline constexpr const char* request = "reboot-request";
/// Exists if jobs have outlasted a drain, and locksmithd will try again.
inline constexpr const char* postponed = "reboot-postponed";
/// "yes" or "no": whether the agent worked before the drain.
inline constexpr const char* worked = "reboot-worked";
/// Exists from a deliberate stop of the agent until its next start.
inline constexpr const char* stopped = "stopped";
}  // namespace reboot_file

/// Durably replaces the file. `word` is not empty.
[[nodiscard]] Result<void> write_reboot_file(const std::filesystem::path& path, const std::string& word);
/// Succeeds if there is none.
[[nodiscard]] Result<void> remove_reboot_file(const std::filesystem::path& path);
/// Empty if there is none.
[[nodiscard]] std::string read_reboot_file(const std::filesystem::path& path);

[[nodiscard]] Result<void> write_reboot_status(const std::filesystem::path& state, const RebootStatus& status);
[[nodiscard]] std::optional<RebootStatus> read_reboot_status(const std::filesystem::path& state);

}  // namespace conclave::scheduler
