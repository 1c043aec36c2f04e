#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/client.hpp"
#include "conclave/locksmith_core/clearance.hpp"

/// Which members of conclave run on a machine, and whether they and the others are up. These calls block and resolve host names,
/// so they must not run on a client's thread.
namespace conclave::locksmith {

/// Whether a member runs on the machine in question. Empty: any one of them may.
using MemberLocator = std::function<bool(const Member&)>;
/// Matches a member whose peer address is one of this machine's. `endpoints` are the client's: a member that advertises a loopback
/// address is here only if the cluster is reached on this machine.
[[nodiscard]] MemberLocator on_this_machine(const std::vector<std::string>& endpoints);
/// Matches a member whose peer address is this IP address.
[[nodiscard]] MemberLocator at_address(const std::string& ip);

struct MemberQuery {
  MemberLocator locator;
  std::vector<std::string> claimed{};  ///< members to probe even if the locator matches none
  milliseconds connect_timeout{5000};  ///< for the first response of any member
  std::stop_token stop{};
};
/// Probes the members only if the result depends on them. `options` are those of `client`. If no member responds, the result has
/// only `error`.
[[nodiscard]] MemberChecks check_members(Client& client, const ClientOptions& options, const MemberQuery& query);

/// A machine that reboots without a daemon.
struct ClearanceQuery {
  std::string group;
  std::string machine;
  MemberLocator locator;
  MachineChecks checks{};
  std::optional<SlotView> slot{};  ///< that it holds
};
struct Clearance {
  std::optional<Obstacle> obstacle;
  std::vector<std::string> members;  ///< for the claim of its slot
  std::string warning;               ///< outage_warning()
};
/// Reads the conditions and asks may_go_down(). Call it before taking a slot, and again with the slot.
[[nodiscard]] Result<Clearance> check_clearance(Client& client, const ClientOptions& options, const ClearanceQuery& query);

}  // namespace conclave::locksmith
