#pragma once

#include <filesystem>
#include <memory>

#include "conclave/recipes/own/run.hpp"
#include "conclave/scheduler/agent.hpp"

namespace conclave::scheduler {

/// The agent's side of reboot_files.hpp: drains `agent` while there is a request, and keeps the status current. It works on the
/// client's thread until the client closes, whether or not the cluster can be reached; `executor` must live as long.
/// It also tells `agent` whether locksmithd's status file announces a reboot or reports bad health.
/// Call it before Agent::start() is posted, so that an agent never takes a job between the reboot and `undrain`.
void watch_for_reboots(const recipes::Base& base, std::filesystem::path state, std::weak_ptr<Agent> agent,
                       const Executor& executor);

/// Keeps the reboot step from blaming an update for the absence of the agent, until the next watch_for_reboots().
void note_deliberate_stop(const std::filesystem::path& state);

}  // namespace conclave::scheduler
