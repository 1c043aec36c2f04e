#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client.hpp"
#include "conclave/command_line/file_extras.hpp"
#include "conclave/locksmith/groups.hpp"
#include "conclave/locksmith_fleet/agent.hpp"

namespace conclave::locksmith::daemon {

/// What locksmithd was told by flags, environment and file.
struct Options {
  ClientOptions client;
  std::string group = std::string(default_group);
  fleet::AgentOptions agent;
  MachineFiles machine_files;
  std::string host;  ///< empty: the system's
  std::string sentinel_file = "/run/reboot-required";
  std::string need_command;
  std::int64_t priority = 0;
  std::vector<std::string> gate_commands;
  std::string notify_command;
  /// A step in a later directory replaces one of the same name in an earlier directory.
  std::vector<std::string> step_directories{"/usr/lib/locksmith/steps.d", "/opt/conclave/lib/locksmith/steps.d",
                                            "/etc/locksmith/steps.d"};
  std::string actions_directory = "/etc/locksmith/actions.d";
  std::optional<std::vector<std::string>> members;  ///< of conclave, on this machine; nothing: found by their addresses
  std::string metrics_address;
  std::vector<std::string> pre_hooks;
  std::vector<std::string> post_hooks;
  std::vector<std::string> health_commands;
  milliseconds hook_timeout{600'000};
  milliseconds health_timeout{30'000};
  std::string reboot_command;  ///< empty: systemd-logind
  milliseconds reboot_timeout{30'000};
  std::string state_directory = "/var/lib/locksmith";
  std::string show_file = "/run/locksmith/state.json";
};

struct Parsed {
  std::optional<Options> options;  ///< nothing: `text` says why, or is what was asked for
  std::string text;
  int exit_code = 0;
  command_line::FileExtras extras = {};
};

using Environment = std::function<std::optional<std::string>(const std::string& name)>;
/// Flags win over the environment, that over the file.
[[nodiscard]] Parsed parse_options(const std::vector<std::string>& arguments, const Environment& environment);

}  // namespace conclave::locksmith::daemon
