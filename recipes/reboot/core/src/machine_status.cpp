#include "conclave/locksmith_core/machine_status.hpp"

#include <algorithm>
#include <map>
#include <tuple>

#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/slot_ownership.hpp"
#include "conclave/locksmith_core/trial.hpp"

namespace conclave::locksmith {
namespace {

/// Services and members need some time after a boot.
constexpr WallMillis boot_settle_millis = 60'000;
constexpr std::string_view reboots_off_state = "off";

template <class Enum>
std::optional<Enum> enumerator_named(std::string_view name, Enum last) {
  for (int i = 0; i <= static_cast<int>(last); ++i)
    if (name_of(static_cast<Enum>(i)) == name) return static_cast<Enum>(i);
  return std::nullopt;
}

/// Keeps the earliest time that any record gives.
void mark_reboot_needed(MachineStatus& machine, WallMillis since) {
  machine.needs_reboot = true;
  if (since > 0 && (machine.needed_since == 0 || since < machine.needed_since)) machine.needed_since = since;
}

/// The records that a status is made from. Each may be null.
struct Records {
  const Presence* presence = nullptr;
  const Claim* slot = nullptr;
  const Claim* waiter = nullptr;
};

MachineStatus status_of_known(const GroupView& view, const MachineView& known, WallMillis now) {
  MachineStatus machine;
  machine.is_on_trial = is_on_trial(known, now);
  if (known.trial && machine.is_on_trial) machine.trial_ends = known.trial->ends;
  if (const auto failure = failure_of(view, known)) {
    machine.is_failing = true;
    machine.has_regressed = failure->regressed;
    machine.failure = failure->detail;
  }
  machine.host = known.host;
  machine.has_daemon = known.has_daemon;
  if (known.has_daemon) machine.stage_name = "away";
  if (!known.presence) return machine;
  const Presence& presence = *known.presence;
  if (!presence.host.empty()) machine.host = presence.host;  // the known host is that of the first registration
  machine.stage = reported_stage(presence);
  machine.stage_name = presence.state;
  machine.is_off = presence.state == reboots_off_state;
  machine.is_reporting = true;
  machine.is_healthy = presence.healthy;
  machine.needs_operator = presence.needs_person;
  const std::optional<Cause> cause = enumerator_named(presence.blocked_by, Cause::trial);
  machine.cause = cause ? StatusCause(*cause) : StatusCause(InferredCause::newer);
  machine.cause_name = presence.blocked_by;
  machine.suspect = presence.suspect;
  machine.detail = presence.detail;
  machine.action = presence.action;
  machine.reverts = presence.reverts;
  // During the checks after an action, the daemon still names it.
  machine.needs_action = !presence.action.empty() && (presence.needed_since != 0 || !machine.is_back());
  if (presence.needed_since != 0 && presence.action.empty()) mark_reboot_needed(machine, presence.needed_since);
  if (presence.regressed && presence.is_recovered) machine.failure = "its last checks passed; before that: " + machine.failure;
  return machine;
}

Cause cause_in_queue(const MachineStatus& machine, GroupState state) {
  if (state == GroupState::paused) return Cause::paused;
  if (state == GroupState::frozen) return Cause::frozen;
  if (state == GroupState::broken) return Cause::policy;
  return machine.awaited.empty() ? Cause::queue : Cause::trial;
}

StatusCause cause_of(const MachineStatus& machine, GroupState state) {
  // The daemon names a hold only while it needs a reboot, and knows nothing of the deadline.
  if (machine.is_held && !machine.needs_operator && !machine.is_in_progress())
    return machine.is_overdue ? StatusCause(InferredCause::overdue) : StatusCause(Cause::by_operator);
  // A daemon far back in the queue is not woken by every change, so the group's state is newer than its report.
  if (machine.stage == Stage::queueing && machine.is_blocked_by({Cause::queue, Cause::paused, Cause::frozen}))
    return cause_in_queue(machine, state);
  if (machine.is_blocked()) return machine.cause;
  if (machine.holds_slot && machine.stage == Stage::checking && !machine.is_healthy) return Cause::health;
  // A check that keeps failing may pass at this moment.
  if (machine.needs_operator && machine.is_in({Stage::checking, Stage::verifying})) return Cause::health;
  if (machine.is_overdue) return machine.is_away() ? InferredCause::away : InferredCause::overdue;
  if (machine.is_waiting() && machine.is_queued) return cause_in_queue(machine, state);
  if (machine.is_waiting() && !machine.is_reporting) return InferredCause::away;
  if (machine.needs_operator || machine.stage == Stage::waiting) return InferredCause::unknown;
  return Cause::none;
}

std::string cause_name_of(const MachineStatus& machine) {
  if (const auto* const cause = std::get_if<Cause>(&machine.cause)) return std::string(name_of(*cause));
  switch (*std::get_if<InferredCause>(&machine.cause)) {
    case InferredCause::away: return "away";
    case InferredCause::overdue: return "overdue";
    case InferredCause::unknown: return "unknown";
    case InferredCause::newer: break;
  }
  return machine.cause_name;
}

/// Leaves a regression aside.
Outlook outlook_of(const MachineStatus& machine, const Presence* presence, WallMillis now) {
  if (machine.needs_operator || machine.is_overdue) return Outlook::stuck;
  // A silent machine without a slot holds up no other. A daemon retries its drain, and asks for an operator itself.
  if (presence == nullptr || machine.is_blocked_by({Cause::drain})) return Outlook::ordinary;
  if (machine.is_blocked_by({Cause::none, Cause::queue, Cause::window, Cause::paused, Cause::frozen, Cause::policy,
                             Cause::inhibitor, Cause::by_operator, Cause::trial, InferredCause::unknown}))
    return Outlook::ordinary;
  // The other machine's own group shows it if that reboot does not end.
  if (presence->awaits_reboot) return Outlook::ordinary;
  if (!machine.is_in({Stage::checking, Stage::verifying})) return Outlook::obstructed;
  if (presence->blocked_by.empty()) return Outlook::ordinary;  // no check fails
  if (presence->since <= now - boot_settle_millis) return Outlook::obstructed;
  return machine.is_blocked_by({Cause::health}) ? Outlook::starting : Outlook::ordinary;
}

/// `machine.outlook` must be that of outlook_of().
Repair repair_of(const MachineStatus& machine, const Records& records) {
  if (!machine.has_regressed || !machine.passes_by_itself()) return Repair::none;
  if (records.presence == nullptr) {
    // Without a sign of a fix, it has died with the slot under which it regressed.
    const bool has_fix = records.slot != nullptr && !machine.is_held && (records.slot->regressed || machine.needs_reboot);
    return has_fix ? Repair::under_way : Repair::none;
  }
  if (machine.is_going_down() || machine.stage == Stage::admitting) return Repair::under_way;
  // The slot's claim keeps a regression that the daemon no longer reports.
  if (records.presence->is_recovered || !records.presence->regressed) return Repair::verifying;
  if (machine.is_back() || machine.stage == Stage::releasing) return machine.holds_slot ? Repair::verifying : Repair::none;
  const bool is_next = machine.is_blocked_by({Cause::none, Cause::queue, InferredCause::unknown});
  return machine.is_waiting() && is_next && !machine.is_off ? Repair::queued : Repair::none;
}

std::vector<Remedy> candidate_remedies(const MachineStatus& machine) {
  if (machine.is_away() && !machine.holds_slot) {
    if (machine.has_regressed) return {Remedy::forget, Remedy::accept};
    return {Remedy::forget};
  }
  if (machine.outlook == Outlook::ordinary) return {};
  if (machine.is_blocked_by({Cause::restore})) return {Remedy::resume};
  if (machine.is_reporting && !machine.is_going_down()) {
    if (machine.holds_slot && machine.is_blocked_by({Cause::undrain, Cause::cluster})) return {Remedy::reboot, Remedy::evict};
    if (machine.has_regressed || machine.is_blocked_by({Cause::health})) return {Remedy::reboot, Remedy::accept};
    if (machine.is_blocked_by({Cause::need, Cause::drain, Cause::undrain, Cause::reboot, Cause::window})) return {Remedy::retry};
  }
  if (machine.holds_slot && (machine.is_overdue || machine.needs_operator)) return {Remedy::evict};
  return {};
}

std::vector<Remedy> remedies_of(const MachineStatus& machine) {
  std::vector<Remedy> remedies = candidate_remedies(machine);
  if (machine.is_held) std::erase(remedies, Remedy::evict);
  if (machine.needs_action) std::erase(remedies, Remedy::retry);
  // A further request changes nothing, unless it lets the machine pass another one's regression.
  const bool is_reboot_pending =
      machine.needs_reboot && !machine.is_in_progress() && !machine.needs_operator && !machine.is_blocked_by({Cause::frozen});
  if (machine.needs_action || is_reboot_pending) std::erase(remedies, Remedy::reboot);
  return remedies;
}

/// Draws the conclusions from the facts in `machine`. `state` is the group's, as it applies to this machine.
MachineStatus conclude_status(MachineStatus machine, const Records& records, GroupState state, WallMillis now) {
  machine.cause = cause_of(machine, state);
  machine.cause_name = cause_name_of(machine);
  if (!machine.is_blocked_by({Cause::trial})) machine.awaited.clear();
  if (machine.is_in_progress()) machine.trial_ends = 0;  // the trial begins again when the slot is released
  machine.outlook = outlook_of(machine, records.presence, now);
  machine.repair = repair_of(machine, records);
  if (machine.has_regressed) machine.outlook = machine.repair == Repair::none ? Outlook::stuck : Outlook::ordinary;
  machine.remedies = remedies_of(machine);
  CONCLAVE_ASSERT(machine.is_blocked() == !machine.cause_name.empty());
  CONCLAVE_ASSERT(machine.is_blocked() || machine.has_regressed || machine.outlook == Outlook::ordinary);
  return machine;
}

/// state_of() reads all machines, and gives the same for those that agree in this.
auto freeze_class_of(const MachineStatus& machine) {
  return std::tuple(machine.is_failing, machine.is_healthy, machine.is_reporting, machine.has_daemon, machine.holds_slot,
                    machine.is_overdue, machine.has_regressed ? machine.id : std::string());
}

/// Trials::awaited_by() reads all machines, so it is asked once for each class of waiters that get the same answer.
class AwaitedTrials {
 public:
  AwaitedTrials(const GroupView& view, WallMillis now) : trials_(view, now) {}

  /// Empty if the machine waits for no trial.
  const std::string& name_for(const MachineStatus& machine, const Claim& claim) {
    const bool may_be_first = machine.is_on_trial || machine.holds_slot;
    const auto [known, is_new] = names_.try_emplace(
        {claim.run, trials_.covers(claim), claim.overrides_hold, machine.has_regressed, may_be_first ? machine.id : std::string()});
    if (const MachineView* const first = is_new ? trials_.awaited_by(claim) : nullptr)
      known->second = first->host.empty() ? first->id : first->host;
    return known->second;
  }

 private:
  Trials trials_;
  std::map<std::tuple<RunId, bool, bool, bool, std::string>, std::string> names_;
};

}  // namespace

bool MachineStatus::is_in(std::initializer_list<Stage> stages) const { return stage && std::ranges::count(stages, *stage) > 0; }

bool MachineStatus::is_blocked_by(std::initializer_list<StatusCause> causes) const { return std::ranges::count(causes, cause) > 0; }

std::optional<Stage> reported_stage(const Presence& presence) {
  if (presence.state == reboots_off_state) return Stage::idle;
  return enumerator_named(presence.state, Stage::acting);
}

std::string hold_of(const GroupView& view, const SlotView& slot) {
  if (slot.claim.is_daemons()) return {};
  const MachineView* const known = machine_of(view, slot.claim.machine);
  const Presence* const presence = known != nullptr && known->presence ? &*known->presence : nullptr;
  // An older daemon uses any slot of its machine. Without a report, only `locksmithctl lock` is known not to mean a reboot.
  if (presence != nullptr ? presence->version < actions_version : !slot.claim.by_hand) return {};
  Claim machine = slot.claim;
  if (presence != nullptr) machine.boot = presence->boot;
  return SlotOwnership(view.name, std::move(machine), {}).hold_in(view);
}

std::vector<MachineStatus> machine_statuses(const GroupView& view, WallMillis now) {
  std::map<std::string, MachineStatus> machines;
  std::map<const MachineStatus*, Records> records;
  for (const MachineView& known : view.machines) {
    const MachineStatus& machine = machines[known.id] = status_of_known(view, known, now);
    if (known.presence) records[&machine].presence = &*known.presence;
  }
  const auto claimant = [&](const Claim& claim) -> MachineStatus& {
    // The recipe's queue entries name only a host.
    MachineStatus& machine = machines[claim.machine.empty() ? claim.host : claim.machine];
    if (machine.host.empty()) machine.host = claim.host;
    return machine;
  };
  for (const SlotView& slot : view.slots) {
    MachineStatus& machine = claimant(slot.claim);
    machine.holds_slot = true;
    machine.is_overdue = is_overdue(slot, now);
    if (slot.claim.run != 0 && !machine.is_reporting) machine.action = slot.claim.reason;
    records[&machine].slot = &slot.claim;
    std::string hold = hold_of(view, slot);
    machine.is_held = !hold.empty();
    if (machine.is_held && !machine.needs_operator && !machine.is_in_progress()) machine.detail = std::move(hold);
  }
  for (const WaiterView& waiter : view.waiters) {
    MachineStatus& machine = claimant(waiter.claim);
    machine.is_queued = true;
    records[&machine].waiter = &waiter.claim;
    if (waiter.claim.run == 0) {
      mark_reboot_needed(machine, waiter.claim.at);
    } else {
      machine.needs_action = true;
      machine.action = waiter.claim.reason;
    }
  }
  for (const WishView& wish : view.wishes) mark_reboot_needed(machines[wish.machine], wish.wish.at);

  std::map<decltype(freeze_class_of({})), GroupState> states;
  AwaitedTrials trials(view, now);
  std::vector<MachineStatus> statuses;
  for (auto& [id, machine] : machines) {
    machine.id = id;
    const auto kind = freeze_class_of(machine);
    if (!states.contains(kind)) states[kind] = state_of(view, now, id);
    const Records& own = records[&machine];
    if (own.waiter != nullptr) machine.awaited = trials.name_for(machine, *own.waiter);
    statuses.push_back(conclude_status(std::move(machine), own, states[kind], now));
  }
  return statuses;
}

bool is_past_pausing(const MachineStatus& machine) {
  // In `confirming` the last check may have passed already. A daemon with the strategy `reboot` gets there without a slot.
  if (machine.is_in({Stage::confirming, Stage::rebooting, Stage::acting})) return true;
  if (machine.is_held && machine.is_reporting) return false;
  return machine.holds_slot &&
         !machine.is_in({Stage::queueing, Stage::admitting, Stage::draining, Stage::warning, Stage::undoing, Stage::returning});
}

bool undoes_drain_on_pause(const MachineStatus& machine) {
  return machine.is_in({Stage::draining, Stage::warning, Stage::undoing});
}

Result<bool> needs_acceptance(const MachineStatus& machine) {
  const auto refuse = [&](const std::string& why) { return fail(Errc::invalid_argument, machine.name() + " " + why); };
  const std::string evict = "free its slot with `locksmithctl evict " + machine.name() + " --force`";
  if (machine.is_held && !machine.is_reporting) return refuse("is not reporting, and is " + machine.detail + "; unlock it first");
  if (machine.holds_slot && !machine.is_reporting) return refuse("is not reporting and may still be rebooting; first " + evict);
  if (machine.holds_slot &&
      (machine.is_blocked_by({Cause::undrain}) || (machine.is_back() && machine.is_blocked_by({Cause::cluster}))))
    return refuse("is not held up by a health check (" + machine.detail + "); repair that, or " + evict);
  if (machine.is_going_down() || machine.stage == Stage::undoing)
    return refuse("is drained for " + (machine.action.empty() ? "a reboot" : machine.action) + "; try again when it is back");
  return machine.has_regressed || !machine.suspect.empty() || (machine.is_back() && machine.is_blocked_by({Cause::health}));
}

bool is_accepted_with_group(const MachineStatus& machine) {
  if (machine.has_regressed) return true;
  return machine.is_back() ? machine.is_blocked_by({Cause::health}) && !machine.passes_by_itself() : !machine.suspect.empty();
}

Result<std::string> resolve_machine(const GroupView& view, std::string_view name) {
  std::vector<std::string> ids;
  std::string list;
  bool has_request = false;
  for (const MachineStatus& machine : machine_statuses(view, 0)) {
    // A request that was made under a host name must not hide the machine of that name.
    const bool exists = machine.holds_slot || machine.is_queued || machine_of(view, machine.id) != nullptr;
    if (machine.id == name && exists) return machine.id;
    has_request = has_request || machine.id == name;
    if (machine.host != name) continue;
    ids.push_back(machine.id);
    list += (list.empty() ? "" : ", ") + machine.id + (machine.is_away() ? " (not reporting)" : "");
  }
  if (ids.size() == 1) return ids.front();
  if (ids.empty() && has_request) return std::string(name);
  if (ids.empty())
    return fail(Errc::key_not_found, "group " + view.name + " has no machine with the id or host name '" + std::string(name) + "'");
  return fail(Errc::invalid_argument,
              "several machines have the host name '" + std::string(name) + "'; use one of their ids: " + list);
}

bool is_in_use(const GroupView& view) {
  return !view.policy_revision.is_zero() || !view.machines.empty() || !view.slots.empty() || !view.wishes.empty();
}

}  // namespace conclave::locksmith
