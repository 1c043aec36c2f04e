#pragma once

#include <string>

#include "conclave/program/connection.hpp"
#include "resources.hpp"

/// What the Helm chart runs. `release` is the JSON of the template conclave.release; the hooks get that of conclave.hookValues.
namespace conclave::kubernetes {

inline constexpr const char* program_name = "conclave-kubernetes";

/// Before an upgrade or rollback: refuses what cannot be applied, and takes members that are to go out of the cluster.
[[nodiscard]] Result<void> prepare(Resources& resources, const program::ConnectionFlags& login, const Json& release);
/// Afterwards: applies the settings, and waits until the values hold.
[[nodiscard]] Result<void> verify(Resources& resources, const program::ConnectionFlags& login, const Json& release);
/// Restarts outdated pods, until the process is ended.
[[noreturn]] void update(Resources& resources, const program::ConnectionFlags& login, const Json& release);
/// Creates the user fleetlock with the password in this file, and the smallest role that works.
[[nodiscard]] Result<void> add_fleetlock_user(const program::ConnectionFlags& login, const std::string& password_file);

/// Fills in the members, as the cluster at these endpoints has them now.
void observe_members(rollout::Observation& seen, program::ConnectionFlags login, const std::string& endpoints);
/// Prints a line, unless it is the same as `last`.
void print_progress(std::string& last, const std::string& line);

}  // namespace conclave::kubernetes
