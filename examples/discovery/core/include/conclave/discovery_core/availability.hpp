#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/discovery_core/minimum.hpp"
#include "conclave/discovery_core/services.hpp"

/// Decides whether the services of a machine can spare it for a reboot or an action (decision 0308).
namespace conclave::discovery {

/// An instance that has been absent for this long, other than for a reboot, no longer counts towards the total of a share.
inline constexpr Duration absence_counted_for = seconds(3600);

/// An instance in the service files of the machine that asks.
struct LocalInstance {
  InstanceName name;
  std::optional<Minimum> minimum{};
  bool can_serve = false;  ///< it takes traffic, or would without the reboot: healthy, with weight, and not drained by an operator
  std::string endpoint{};  ///< as InstanceStatus::endpoint
  bool operator==(const LocalInstance&) const = default;
};

/// What the files of one machine say about one service. Unlike the instances' records, it stays while the machine is down.
struct RosterEntry {
  std::set<std::string> ids{};
  std::set<Minimum> minimums{};
  bool operator==(const RosterEntry&) const = default;
};
using RosterEntries = std::map<std::string, RosterEntry>;
/// By service. Of the roles of one server it lists only the first, so that the server counts once while it is absent.
[[nodiscard]] RosterEntries roster_of(const std::vector<LocalInstance>& instances);

struct ServiceCensus {
  Instances records{};
  RosterEntries roster{};  ///< by machine
};
/// The services of one machine, at one revision of the store.
struct Census {
  std::map<std::string, ServiceCensus> services{};
  std::set<std::string> claims{};        ///< the machines that may drain for a reboot; their records may still say `up`
  std::set<InstanceName> long_absent{};  ///< those of absent_from_shares() that have been so for absence_counted_for
  std::map<std::string, std::string> claimed_service{};  ///< for those of `claims` that drain only one service
};
/// The instances that are absent other than for a reboot, in the services that have a share as a minimum.
[[nodiscard]] std::set<InstanceName> absent_from_shares(const Census& census);

struct Objection {
  std::string text;             ///< one line for the operator
  bool is_planned = false;      ///< the services are short only because other machines are rebooting, so the wait ends by itself
  bool is_maintenance = false;  ///< an operator keeps the machine up; see maintenance_objection()
  bool operator==(const Objection&) const = default;
};
/// Why a service cannot spare the machine; nothing if all can.
using Refusal = std::optional<Objection>;

struct Assessment {
  Refusal refusal{};
  /// A consent holds as long as these records do not change, and none of these machines claims a drain.
  std::vector<InstanceName> relied_records{};
  std::set<std::string> relied_machines{};
};
/// `instances` are those to drain, and `census` must have each of their services. The answer is the same before and after the
/// machine has drained.
[[nodiscard]] Assessment assess_reboot(const std::string& machine, const std::vector<LocalInstance>& instances,
                                       const Census& census);

}  // namespace conclave::discovery
