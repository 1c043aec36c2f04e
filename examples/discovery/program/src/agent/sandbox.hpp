#pragma once

#include <string>

#include "conclave/base/result.hpp"

/// What the agent does about the sandbox of its systemd unit.
namespace conclave::discovery {

/// The unit lets the agent read files that only root may read, with the ambient capability CAP_DAC_READ_SEARCH. After this call
/// the agent still has it, but the commands that it starts do not. Call it before any thread starts.
[[nodiscard]] Result<void> withhold_read_capability_from_commands();

/// The path at which the agent finds the machine's file `path`. The unit has private temporary directories, and mounts the
/// machine's below CONCLAVE_DISCOVERY_HOST_ROOT.
[[nodiscard]] std::string host_path(const std::string& path);

}  // namespace conclave::discovery
