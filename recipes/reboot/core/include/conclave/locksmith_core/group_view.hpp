#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/locksmith_core/policy.hpp"
#include "conclave/locksmith_core/records.hpp"

/// A group as it is at one revision, and what follows from it.
namespace conclave::locksmith {

struct SlotView {
  std::string key{};
  std::uint64_t number = 0;
  Revision token{};  ///< the create revision of its key: of slots that are given one after the other it grows
  Claim claim{};
  /// Its time to be taken away has come: only of slots that were given while the policy has auto_release.
  bool is_past_auto_release = false;
};

struct WaiterView {
  std::string key;
  Revision since;
  Claim claim;
};

struct MachineView {
  std::string id{};
  std::string host{};
  std::optional<Presence> presence{};  ///< nothing: its daemon is not heard
  bool was_auto_released = false;    ///< it lost its slot and was not heard since
  bool has_daemon = true;            ///< else it speaks FleetLock, and nobody knows whether it is well
  /// What counts while there is no presence. It outlives the daemon, so a crash ends no freeze, and on probation begins one.
  std::optional<Presence> last_unhealthy{};
  Revision unhealthy_since{};  ///< when that was written: at a regression, and again after each reboot
  std::optional<Trial> trial{};
  [[nodiscard]] bool is_healthy() const { return presence && presence->healthy; }
};

struct WishView {
  std::string machine;
  Wish wish;
  Revision revision;  ///< that it was made at
};

/// What the head of the queue tells the other waiters, which do not read the machines. A hint: no slot is granted because of it.
struct FreezeNotice {
  std::string reason{};  ///< empty: the group is not frozen
  std::string exempt{};  ///< the machine whose turn is next, unless the head knows that it is its own
  bool operator==(const FreezeNotice&) const = default;
};

struct GroupView {
  std::string name;
  Policy policy;
  Revision policy_revision;  ///< zero: nobody used the group yet
  /// Why the record is not one that this program can go by; then `policy` is the usual one, and no slot is given.
  std::optional<std::string> broken;
  Revision revision;
  std::vector<SlotView> slots;      ///< that are taken, the oldest first
  std::vector<WaiterView> waiters;  ///< the oldest first
  std::vector<MachineView> machines;
  std::uint64_t unknown_lost = 0;  ///< machines that lost their slot as they stayed away, and are not among `machines`
  bool is_resting = false;         ///< a slot was given less than the policy's spacing ago
  std::vector<WishView> wishes;
  bool rests_after_release = false;  ///< the spacing also counts from a release; false for a policy that 0.2.0 wrote
  FreezeNotice notice{};             ///< as stored; out of date while nobody waits
  ClusterId cluster{};               ///< that responded; a restore or a recovery gives the cluster a new id
  ClusterId resumed_in{};            ///< the cluster's id at the group's last resume, or zero
};

[[nodiscard]] const SlotView* slot_of(const GroupView& view, std::string_view machine);
[[nodiscard]] const MachineView* machine_of(const GroupView& view, std::string_view machine);
/// What a percentage refers to: the machines that report or hold a slot. FleetLock machines never report, so they count until they
/// are forgotten.
[[nodiscard]] std::uint64_t present_machines(const GroupView& view);
[[nodiscard]] std::uint64_t effective_slots(const GroupView& view);
/// Slots in use beyond those there are, after these became fewer.
[[nodiscard]] std::uint64_t over_committed(const GroupView& view);

/// A machine that has regressed, or has a service instance that fails its checks.
struct Failure {
  std::string detail;
  bool regressed = false;
};
[[nodiscard]] std::optional<Failure> failure_of(const GroupView& view, const MachineView& machine);
/// What a slot that is granted to `machine` now must record, so that a freeze lasts while the machine reboots for its fix.
[[nodiscard]] std::optional<Failure> failure_at_grant(const GroupView& view, WallMillis now, std::string_view machine);
/// Machines that are failing, unreachable or unhealthy. A slot that is not overdue excuses the last two.
[[nodiscard]] std::uint64_t unhealthy_machines(const GroupView& view, WallMillis now);
/// Their host names, or else their ids.
[[nodiscard]] std::vector<std::string> unhealthy_names(const GroupView& view, WallMillis now);
/// That do nothing before somebody has looked at them.
[[nodiscard]] std::uint64_t machines_that_need_a_person(const GroupView& view);
/// The machines on which something that worked before their reboot is missing or fails, which includes their reporting.
[[nodiscard]] std::vector<const MachineView*> regressed_machines(const GroupView& view);
/// A fix may need a reboot. So `machine` itself does not count, and if it is failing, neither do other failing machines.
[[nodiscard]] bool exceeds_unhealthy_max(const GroupView& view, WallMillis now, std::string_view machine = {});
/// Another machine than `machine` has regressed, or exceeds_unhealthy_max(). Of several regressed machines one at a time is exempt,
/// if it reverts an action, or its reboot was requested after the others regressed or rebooted. Unlike state_of(), it also holds
/// for a paused group.
[[nodiscard]] bool is_frozen(const GroupView& view, WallMillis now, std::string_view machine = {});
/// For a frozen group: the machines that cause the freeze, and how to end it.
[[nodiscard]] std::string explain_freeze(const GroupView& view, WallMillis now);
[[nodiscard]] FreezeNotice freeze_notice(const GroupView& view, WallMillis now);
[[nodiscard]] bool is_overdue(const SlotView& slot, WallMillis now);
/// The queue as its waiters find their predecessors. Its head wakes the machine whose turn is next.
[[nodiscard]] std::vector<WaiterView> arrival_order(const GroupView& view);
/// The queue in the order in which slots are given: the oldest need first.
[[nodiscard]] std::vector<WaiterView> queue_order(const GroupView& view);

enum class GroupState : std::uint8_t { open, broken, paused, frozen, full, resting };
[[nodiscard]] std::string_view name_of(GroupState state);
/// Why no slot is given now to `machine`, or open. Without a machine: to a healthy one.
[[nodiscard]] GroupState state_of(const GroupView& view, WallMillis now, std::string_view machine = {});
/// The same as a sentence: "2 of 2 slots are taken, by web-1 and web-2".
[[nodiscard]] std::string explain(const GroupView& view, WallMillis now, std::string_view machine = {});

/// What a waiter is told.
struct Verdict {
  std::optional<std::uint64_t> slot;  ///< this number is its
  std::string why_not;
};
/// For who waits with the place `waiter_key`; empty: for `machine`, which would come last.
[[nodiscard]] Verdict judge(const GroupView& view, std::string_view waiter_key, WallMillis now, std::string_view machine = {});
/// The machine whose slot may be taken away now, if there is one.
[[nodiscard]] const SlotView* due_for_auto_release(const GroupView& view);

}  // namespace conclave::locksmith
