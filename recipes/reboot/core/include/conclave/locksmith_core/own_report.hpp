#pragma once

#include <string>

#include "conclave/locksmith_core/life.hpp"
#include "conclave/locksmith_core/probation.hpp"

/// What a daemon says about its own machine.
namespace conclave::locksmith {

/// What the calls that the daemon has under way have said last. Each text may be empty.
struct Activity {
  std::string waits_for{};       ///< in the queue
  bool queue_is_frozen = false;  ///< that is a freeze
  std::string progress{};        ///< of the drain
  std::string slow_report{};     ///< names the machine whose report is awaited
  std::string failing{};         ///< the instance that failed the last check
  std::string why_no_runs{};     ///< as in Presence
};

struct OwnReport {
  Obstacle status;    ///< for the machine's own log and status file
  Presence presence;  ///< for its group; without `host`, `boot` and `cluster`
};

[[nodiscard]] OwnReport own_report(const Life& life, const Now& now, const Safeguards& safeguards, const Probation& probation,
                                   const Activity& activity);

/// Whether the group will give `machine` a slot without an operator's help.
[[nodiscard]] bool gets_slot_in_turn(const GroupView& view, WallMillis now, const std::string& machine);

}  // namespace conclave::locksmith
