#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/locksmith_core/group_view.hpp"

/// What a group's records say about each of its machines, for operators: locksmithctl and the metrics both show this.
/// server/monitoring/page/reboot_state.js derives the same for the dashboard.
namespace conclave::locksmith {

struct MachineStatus {
  std::string id;
  std::string host;   ///< may be empty
  std::string stage;  ///< as its daemon reports it; "away" if the daemon is not reporting; empty without a daemon
  bool has_daemon = false;
  bool is_reporting = false;
  bool is_healthy = false;  ///< false unless it is reporting
  bool is_failing = false;  ///< it has regressed or has a failing instance, see failure_of()
  bool has_regressed = false;
  bool needs_operator = false;
  bool holds_slot = false;
  bool is_overdue = false;
  bool is_queued = false;
  bool needs_reboot = false;
  WallMillis needed_since = 0;  ///< zero if no reboot is needed, or no record has a time
  /// Presence::blocked_by, or "away", "overdue" or "unknown" where no daemon gives a cause. Never empty for a machine that is
  /// overdue or needs an operator.
  std::string blocked_by;
  std::string detail;
  std::string failure;  ///< names the regression, or else the failing instance

  /// The host name, or else the id.
  [[nodiscard]] const std::string& name() const { return host.empty() ? id : host; }
  /// It needs a reboot and has no slot yet.
  [[nodiscard]] bool is_waiting() const { return needs_reboot && !holds_slot; }
};

/// Every machine that is known, holds a slot, is queued or has a reboot request, sorted by id. Daemons of version 0.2.0 report
/// neither a need nor a cause, so both are inferred from their stage.
[[nodiscard]] std::vector<MachineStatus> machine_statuses(const GroupView& view, WallMillis now);

/// Whether the machine is down or may still go down although the group is paused: no daemon will check the pause for it again.
[[nodiscard]] bool is_past_pausing(const MachineStatus& machine);

/// Whether the machine is drained, or being drained, and its daemon will undo that because of a pause.
[[nodiscard]] bool undoes_drain_on_pause(const MachineStatus& machine);

/// Whether `locksmithctl accept` has anything to accept. Errors: invalid_argument, which says what leads on instead.
[[nodiscard]] Result<bool> needs_acceptance(const MachineStatus& machine);

/// The id of the machine that `name` means: an id, or else a host name. Errors: key_not_found; invalid_argument if several machines
/// have that host name.
[[nodiscard]] Result<std::string> resolve_machine(const GroupView& view, std::string_view name);

/// Whether the store has any record of the group. Daemons register before anything writes a policy.
[[nodiscard]] bool is_in_use(const GroupView& view);

}  // namespace conclave::locksmith
