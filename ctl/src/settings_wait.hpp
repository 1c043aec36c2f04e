#pragma once

#include <functional>
#include <optional>

#include "session.hpp"

namespace conclave::ctl {

/// Gives the settings that are to replace `current`.
using WantedSettings = std::function<ClusterSettings(const ClusterSettings& current)>;
/// Takes the settings that were replaced; nothing if the wanted ones were in force already.
using SettingsApplied = std::function<void(const std::optional<ClusterSettings>& before)>;

/// Applies `wanted` and waits until the committed membership has no member that it leaves undeclared. Tries again after every
/// failure that may pass, such as a cluster that is still starting, until the session's timeout has passed in all. `applied` is
/// called once, when the leader has confirmed the settings. The error says what was still missing.
[[nodiscard]] Result<void> apply_and_wait(Session& session, const WantedSettings& wanted, const SettingsApplied& applied);

}  // namespace conclave::ctl
