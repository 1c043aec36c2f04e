#pragma once

#include <set>
#include <string>
#include <string_view>

#include "conclave/discovery_core/availability.hpp"
#include "conclave/recipes_core/call.hpp"

/// The roster says which instances each machine has, also while the machine is down. None of these keys has a lease.
namespace conclave::discovery {

using recipes::core::Call;
using recipes::core::Store;
using recipes::core::Task;

/// Followed by SERVICE//MACHINE; the value is a RosterEntry.
inline constexpr std::string_view roster_prefix = "/conclave/service-roster/";
/// The same entries as MACHINE//SERVICE, so that an agent finds its own without reading everybody's.
inline constexpr std::string_view roster_index_prefix = "/conclave/service-machine/";
/// Followed by MACHINE; exists from the consent to a reboot's drain until the drain ends.
inline constexpr std::string_view claims_prefix = "/conclave/service-reboot/";
[[nodiscard]] std::string claim_key(std::string_view machine);
/// A claim's value names the only service that drains. Without one, or if it cannot be read, the whole machine drains.
[[nodiscard]] std::string claim_value(const std::string& service);
[[nodiscard]] std::string service_in_claim(std::string_view value);

/// Skips whatever it cannot read.
[[nodiscard]] RosterEntry roster_entry_from(std::string_view json);

struct RosterUpdate {
  std::string machine;
  RosterEntries entries{};        ///< by service
  bool only_adds = false;         ///< keeps whatever else the roster has for the machine
  std::set<InstanceName> kept{};  ///< stay if the roster has them
};
/// Writes the entries that differ, and returns their number. Safe to repeat after any error.
Task<Result<std::size_t>> update_roster(Store& store, RosterUpdate update, Call call);

/// Removes a machine's entries and its claim. Errors: key_not_found if it has neither; invalid_argument if its agent still has a
/// registered instance. Returns the number of entries.
Task<Result<std::size_t>> forget_machine(Store& store, std::string machine, Call call);
/// The same, but returns a line that says what it did. The line names the services that are left on one machine, because the
/// default minimum no longer protects them.
Task<Result<std::string>> forget_and_report(Store& store, std::string machine, Call call);
/// The same for `locksmithctl forget`, to which a machine without services is no error.
Task<Result<std::string>> forget_if_known(Store& store, std::string machine, Call call);

}  // namespace conclave::discovery
