#pragma once

#include <string>

#include "conclave/locksmith_fleet/reboot_lock.hpp"
#include "conclave/recipes_core/served.hpp"

/// The reboot lock as a request of a remote caller.
namespace conclave::locksmith::fleet {

struct RebootRequest {
  std::string group;
  Machine machine;
  std::uint64_t slots = 1;
  std::string reason{};
};
/// One attempt, as those of recipes_core/served.hpp.
Task<Result<RebootHolding>> acquire_reboot_slot(recipes::core::served::Attempt attempt, RebootRequest request);

}  // namespace conclave::locksmith::fleet
