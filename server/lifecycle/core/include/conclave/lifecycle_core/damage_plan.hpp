#pragma once

#include <span>
#include <string>

#include "conclave/lifecycle_core/rejoin_plan.hpp"

/// Whether a member with --members gives up a data directory that it cannot mend. Pure: the caller probes the peers.
namespace conclave::lifecycle {

struct DamagedDirectory {
  std::string name;
  ClusterId cluster{};               ///< zero: its identity is damaged
  std::uint64_t recent_rejoins = 0;  ///< for damage, within a day
  bool has_room = true;              ///< for a second copy beside the damaged one
};

/// SetAside or Discard: the others have all that was acknowledged, and can admit the member again as a new one. Wait: they may,
/// later. Exit: no good copy is in sight. A running member that is damaged itself must have a PeerReport::obstacle before it
/// probes.
[[nodiscard]] rejoin::Step judge_damage(const DamagedDirectory& own, std::span<const PeerAnswer> answers);

}  // namespace conclave::lifecycle
