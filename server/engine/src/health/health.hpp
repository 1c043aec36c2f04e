#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/base/alarms.hpp"
#include "conclave/engine/event.hpp"

/// A member's health as one value, and what follows from it: its alarms, and its reasons to refuse a request.
namespace conclave::engine {

/// The health of this member at one moment, from HealthMonitor::current(). The default is a member that has no trouble.
struct Health {
  DiskSpace disk_space{};
  bool memory_low = false;

  // The speed of the disk, as DiskLag defines it.
  bool disk_stalled = false;
  bool disk_hangs = false;
  bool disk_too_far_behind = false;
  /// The disk has stalled within the last minutes, and this member is in the leader's zone. Unless it says so, it would get the
  /// leadership straight back after it has handed over for that stall.
  bool disk_stalled_lately = false;

  // The soundness of the data.
  bool disk_damaged = false;  ///< the last scrub left damage
  bool disk_failing = false;  ///< damage keeps coming back
  bool needs_rejoin = false;  ///< only a new data directory helps
  bool log_lost = false;      ///< the log lacks entries that this member had acknowledged

  // How far it keeps up with the cluster.
  bool joining = false;           ///< see Admission
  bool awaits_snapshot = false;   ///< the leader is sending one
  bool loading_snapshot = false;  ///< it has dropped its state, and loads the snapshot's
  bool left_behind = false;       ///< the cluster commits entries that the leader no longer sends here
  bool leaderless = false;        ///< it has had no leader for an election timeout
  bool commit_stalled = false;    ///< it leads, and nothing has committed for two election timeouts
  bool leader_stalled = false;    ///< its leader reports that

  bool shutting_down = false;
  bool clock_skewed = false;
  bool has_rival = false;  ///< another cluster claims the same history

  [[nodiscard]] bool is_unfit_to_lead() const { return disk_space.low || disk_stalled_lately || needs_rejoin || shutting_down; }
};

/// Without the alarms that concern the whole cluster, such as quota and member-down.
[[nodiscard]] std::vector<AlarmId> alarms_of(const Health& health);
/// Why the member `name` answers nothing but requests for its status; empty: it serves.
[[nodiscard]] std::string why_not_serving(const Health& health, const std::string& name);
/// Why a member that is left behind refuses the requests that need the current state.
[[nodiscard]] std::string why_left_behind(const Health& health, const std::string& name);
[[nodiscard]] std::string why_loading(const std::string& name);
/// Why a leader refuses writes that add data. `quorum_needs_full_disk` and `peer_memory_low` come from the PeerTable.
[[nodiscard]] std::optional<std::string> why_no_room(const Health& health, bool quorum_needs_full_disk, bool peer_memory_low);

}  // namespace conclave::engine
