#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/locksmith_core/clearance.hpp"
#include "conclave/locksmith_core/group_view.hpp"
#include "conclave/locksmith_core/journal.hpp"

/// What a group's records say about each of its machines. The dashboard has a twin, server/monitoring/page/machine_status.js, and
/// both pass the table tests/examples/locksmith/core/machine_statuses.txt.
namespace conclave::locksmith {

/// Stands in for a Cause where no daemon gives one that this version knows.
enum class InferredCause : std::uint8_t {
  away,     ///< the daemon is not reporting
  overdue,  ///< the slot's deadline has passed
  unknown,  ///< the daemon waits, and names no cause
  newer,    ///< the daemon names a cause of a later version
};
using StatusCause = std::variant<Cause, InferredCause>;

/// Whether a machine's situation passes by itself.
enum class Outlook : std::uint8_t {
  ordinary,    ///< it is idle, makes progress, or waits for something that is planned or is the whole group's matter
  starting,    ///< a health check fails, but its services may only be slow to start
  obstructed,  ///< its wait is neither planned nor likely to end
  stuck,       ///< it has regressed and no repair is in sight, is overdue, or asks for an operator
};

/// How far a regressed machine is with a reboot or an action that may repair it. Its group stays frozen meanwhile.
enum class Repair : std::uint8_t {
  none,
  queued,     ///< only its turn is missing
  under_way,  ///< it is going down, or is down
  verifying,  ///< its checks pass, or it has only just come back
};

/// What an operator can do, apart from a repair.
enum class Remedy : std::uint8_t {
  reboot,  ///< request a reboot that brings a fix
  retry,   ///< request the reboot again, once the cause is gone
  accept,
  evict,
  forget,
  resume,
};

struct MachineStatus {
  std::string id;
  std::string host;            ///< may be empty
  std::optional<Stage> stage;  ///< see reported_stage(); nothing unless it is reporting
  StatusCause cause;           ///< never Cause::none for a machine that is overdue or needs an operator
  Outlook outlook = Outlook::ordinary;
  Repair repair = Repair::none;
  std::vector<Remedy> remedies;  ///< the likeliest first

  bool has_daemon = false;
  bool is_reporting = false;
  bool is_off = false;      ///< its daemon has the strategy `off`
  bool is_healthy = false;  ///< false unless it is reporting
  bool is_failing = false;  ///< it has regressed or has a failing instance, see failure_of()
  bool has_regressed = false;
  bool needs_operator = false;
  bool holds_slot = false;
  bool is_held = false;  ///< that slot is an operator's, see hold_of()
  bool is_overdue = false;
  bool is_queued = false;
  bool needs_reboot = false;
  WallMillis needed_since = 0;  ///< zero if no reboot is needed, or no record has a time
  bool needs_action = false;    ///< it waits for an action, or runs one
  bool reverts = false;         ///< `action` is a revert
  bool is_on_trial = false;
  WallMillis trial_ends = 0;  ///< if nothing fails; zero while the time is not running

  // These texts are only for display.
  std::string stage_name;  ///< as its daemon reports it; "away" if the daemon is not reporting; empty without a daemon
  std::string cause_name;  ///< published as `blocked_by`
  std::string detail;
  std::string failure;  ///< names the regression, or else the failing instance
  std::string suspect;  ///< names a failure since its reboot that is no regression yet
  std::string action;   ///< the title of the action that it needs, runs, or is being checked after
  std::string awaited;  ///< the name of the machine whose trial it waits for

  /// The host name, or else the id.
  [[nodiscard]] const std::string& name() const { return host.empty() ? id : host; }
  /// It needs a reboot or an action, and has no slot yet.
  [[nodiscard]] bool is_waiting() const { return (needs_reboot || needs_action) && !holds_slot; }
  /// `failure`, unless a repair may have ended it.
  [[nodiscard]] std::string present_failure() const { return repair == Repair::none || repair == Repair::queued ? failure : ""; }
  [[nodiscard]] bool is_away() const { return has_daemon && !is_reporting; }
  [[nodiscard]] bool is_blocked() const { return !is_blocked_by({Cause::none}); }
  [[nodiscard]] bool passes_by_itself() const { return outlook == Outlook::ordinary || outlook == Outlook::starting; }
  [[nodiscard]] bool is_in(std::initializer_list<Stage> stages) const;
  [[nodiscard]] bool is_blocked_by(std::initializer_list<StatusCause> causes) const;
  [[nodiscard]] bool is_going_down() const {
    return is_in({Stage::draining, Stage::warning, Stage::confirming, Stage::rebooting, Stage::acting});
  }
  /// It has rebooted or run an action, and has still to prove itself.
  [[nodiscard]] bool is_back() const { return is_in({Stage::checking, Stage::restoring, Stage::verifying}); }
  /// A daemon with the strategy `reboot` gets here without a slot.
  [[nodiscard]] bool is_in_progress() const {
    return (holds_slot && !is_held) || is_going_down() || is_back() || stage == Stage::undoing;
  }
};

/// Nothing for a stage of a later version. A daemon whose reboots are off is idle.
[[nodiscard]] std::optional<Stage> reported_stage(const Presence& presence);

/// Says who keeps the machine up with this slot, and why. Empty if the slot is one for a reboot or an action.
[[nodiscard]] std::string hold_of(const GroupView& view, const SlotView& slot);

/// Every machine that is known, holds a slot, is queued or has a reboot request, sorted by id.
[[nodiscard]] std::vector<MachineStatus> machine_statuses(const GroupView& view, WallMillis now);

/// Whether the machine is down or may still go down although the group is paused: no daemon will check the pause for it again.
[[nodiscard]] bool is_past_pausing(const MachineStatus& machine);

/// Whether the machine is drained, or being drained, and its daemon will undo that because of a pause.
[[nodiscard]] bool undoes_drain_on_pause(const MachineStatus& machine);

/// Whether `locksmithctl accept` has anything to accept. Errors: invalid_argument, which says what leads on instead.
[[nodiscard]] Result<bool> needs_acceptance(const MachineStatus& machine);

/// Whether `locksmithctl accept --all` covers the machine. It leaves out one whose services may still be starting, because their
/// later failure would go unnoticed.
[[nodiscard]] bool is_accepted_with_group(const MachineStatus& machine);

/// The id of the machine that `name` means: an id, or else a host name. Errors: key_not_found; invalid_argument if several machines
/// have that host name.
[[nodiscard]] Result<std::string> resolve_machine(const GroupView& view, std::string_view name);

/// Whether the store has any record of the group. Daemons register before anything writes a policy.
[[nodiscard]] bool is_in_use(const GroupView& view);

}  // namespace conclave::locksmith
