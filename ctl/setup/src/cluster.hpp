#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "conclave/client.hpp"
#include "directory.hpp"

/// The requests that `conclavectl setup` sends to the running cluster.
namespace conclave::setup {

/// Logs in as root with the directory's own connection file, so that no flag or variable can lead to another cluster.
[[nodiscard]] Result<Client> connect_as_root(const Directory& directory, std::chrono::milliseconds timeout);

/// The changes that give the cluster these users, without passwords and each with a role of its name. Fails for a user or role
/// that somebody else has made, because a certificate would inherit its rights.
[[nodiscard]] Result<std::vector<AccessChange>> missing_users(Client& root, const Inventory& inventory,
                                                              const std::set<std::string>& users);

/// Succeeds if every member responds over a connection with these files.
[[nodiscard]] Result<void> try_members(const Inventory& inventory, const TlsOptions& tls, std::chrono::milliseconds timeout);

}  // namespace conclave::setup
