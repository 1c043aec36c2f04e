#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "conclave/backup/rollback.hpp"
#include "conclave/client.hpp"
#include "conclave/restore/state_rows.hpp"

namespace conclave::restore {

struct PartOptions {
  std::string prefix;  ///< as the client's user sees it
  std::string home{};  ///< of that user: the backup has it before each key, and the client adds it by itself
  /// Also restore keys whose lease is still alive. Not the default, because a lock that was released since would be held again.
  bool with_leases = false;
  bool with_values = true;  ///< false: the plan is only listed, so its values are left empty
};

/// The changes that restore the keys under a prefix of a running cluster from a backup. A key that is attached to a lease now is
/// never deleted: a running program owns it.
struct PartPlan {
  std::vector<rollback::Change> changes;  ///< keys that exist now, then those that are missing; each in key order
  std::vector<std::string> leased;        ///< keys that differ but are left out, because in the backup they have a lease
  std::size_t keys_in_backup = 0;         ///< under the prefix
};

/// Compares the two in one pass; memory grows with the differences only. Errors: those of the backup and of the client.
[[nodiscard]] Result<PartPlan> plan_part(const RestoredState& state, const PartOptions& options, Client& client);

}  // namespace conclave::restore
