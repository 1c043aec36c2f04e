#pragma once

#include <string>
#include <vector>
#include "conclave/client.hpp"
#include "conclave/lifecycle/settings.hpp"
#include "conclave/lifecycle_core/actions.hpp"

/// The actions that reach other members. All calls block.
namespace conclave::lifecycle {

/// A client of the cluster at these endpoints. It presents this member's certificate, and its timeout allows for an election.
[[nodiscard]] Result<Client> join_client(const Options& options, const std::vector<std::string>& endpoints);

/// A peer that refuses the token is asked again with those that count as the same.
[[nodiscard]] action::Probe::Outcome probe(const Options& options, const Identity& self, const action::Probe& request);
[[nodiscard]] action::Discover::Outcome discover(const Options& options, LogSink& log);
[[nodiscard]] action::ListMembers::Outcome list_members(const Options& options);
[[nodiscard]] action::ChangeMembers::Outcome change_members(const Options& options, const std::string& name,
                                                            const action::ChangeMembers& request);

}  // namespace conclave::lifecycle
