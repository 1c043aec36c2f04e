#pragma once

#include <CLI/CLI.hpp>
#include <filesystem>
#include <string>
#include <vector>

#include "session.hpp"

namespace conclave::locksmith::ctl {

/// Takes the group and the connection from the settings of this machine's locksmithd, unless a flag or variable of the parsed `app`
/// names them. The daemon's credentials are used only with the daemon's endpoints. Settings that cannot be read cause a warning.
void apply_daemon_settings(const CLI::App& app, GlobalFlags& flags);

/// Runs the gates of the daemon's steps that speak for services. Returns why one of them objects, or an empty string.
[[nodiscard]] std::string service_objection(const Session& session, const Claim& claim);

struct MonitorSteps {
  std::vector<std::filesystem::path> paths;
  std::string why_none;
};

/// The daemon's monitor steps. They act on the daemon's cluster, so there are none unless the session uses one of its endpoints.
[[nodiscard]] Result<MonitorSteps> monitor_steps(const Session& session);

}  // namespace conclave::locksmith::ctl
