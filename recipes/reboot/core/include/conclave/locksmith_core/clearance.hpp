#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/member_downtime.hpp"
#include "conclave/locksmith_core/group_view.hpp"

/// May this machine go down? The daemon asks before it queues, and from before its drain until it reboots. `locksmithctl reboot`
/// and the FleetLock server ask before and after they take a slot.
namespace conclave::locksmith {

/// What keeps a reboot from going on. The names are published as `blocked_by`, and alerts match them.
enum class Cause : std::uint8_t {
  none,
  identity,    ///< another machine uses this machine's id
  connection,  ///< the cluster cannot be read
  policy,      ///< the group's policy cannot be used
  window,
  inhibitor,
  gate,
  cluster,  ///< conclave itself cannot spare this machine's member now, or that member is not back after the reboot
  paused,
  frozen,
  queue,
  drain,
  reboot,  ///< the reboot is refused, or does not happen
  health,
  undrain,
  need,         ///< the need cannot be determined, or a reboot did not remove it
  service,      ///< a service would fall below its minimum without this machine
  restore,      ///< the cluster was replaced, and no operator has resumed the group since
  by_operator,  ///< an operator has taken the machine's slot, or put it into maintenance
  trial,        ///< the first machine of the rollout has not passed its trial
};
/// Empty for Cause::none.
[[nodiscard]] std::string_view name_of(Cause cause);

struct Obstacle {
  Cause cause = Cause::none;
  std::string detail{};
  bool needs_operator = false;  ///< it does not pass by itself
  bool awaits_reboot = false;   ///< it ends with another machine's reboot
  bool operator==(const Obstacle&) const = default;
};

/// What the machine says about itself. Each text is a reason not to go down, or empty.
struct MachineChecks {
  std::string cannot_reboot{};        ///< there is no way to request a reboot
  std::string inhibitor{};            ///< a program blocks shutdowns
  std::string gate{};                 ///< a gate command failed
  bool gate_is_broken = false;        ///< it failed because it cannot be run
  std::optional<Obstacle> service{};  ///< a service cannot spare this machine, or it is in maintenance
};

/// conclave's own cluster, seen from one machine.
struct MemberChecks {
  std::vector<MemberHealth> members{};
  std::vector<std::string> local{};  ///< the names of those that run on the machine
  std::string error{};               ///< why the members could not be listed; the other fields are then the last known ones
  bool has_unknown_member = false;   ///< `error` is that the settings name a member which the cluster lacks
  bool anywhere = false;             ///< the machine may run any one member, as a node of Kubernetes may; `local` is empty
};
/// The local members that a reboot must take care of: all of them, unless the cluster cannot spare them anyway.
[[nodiscard]] std::vector<std::string> protected_members(const MemberChecks& cluster);
[[nodiscard]] bool runs_protected_voter(const MemberChecks& cluster);
/// For a machine whose reboot interrupts the cluster whatever the other members do; otherwise empty.
[[nodiscard]] std::string outage_warning(const MemberChecks& cluster);
/// Why a machine that has rebooted must keep its slot for the sake of a member, or empty. `claimed` is from the slot's claim.
[[nodiscard]] std::string member_not_back(const MemberChecks& cluster, const std::vector<std::string>& claimed);

/// Everything that the decision depends on, apart from the machine's own slot.
struct Conditions {
  std::string identity{};      ///< who else uses this machine's id
  std::string connection{};    ///< why the group is not known
  std::string policy_error{};  ///< why the group's policy cannot be used
  GroupState group = GroupState::open;
  std::string group_detail{};  ///< explains `group`
  bool window_open = true;
  bool windows_meet = true;  ///< the machine's windows and the group's are ever open together
  bool checked = true;       ///< false: the three fields below are not filled in yet
  MachineChecks machine{};
  MemberChecks cluster{};
  /// The slots of other machines, in all groups. Needed only if runs_protected_voter(), and read after the own slot was granted.
  std::vector<SlotView> other_slots{};
  std::string restore{};  ///< set while Cause::restore applies; says how to end it
  std::string hold{};     ///< says who has taken the machine's slot by hand, and why
};
/// Fills in `group`, `group_detail` and `policy_error`, as they apply to `machine`.
void set_group(Conditions& conditions, const GroupView& view, WallMillis now, std::string_view machine = {});

struct OwnSlot {
  bool required = true;                ///< false: the machine reboots without a slot, so the state of its group does not matter
  Revision token{};                    ///< zero: it has none yet
  std::vector<std::string> members{};  ///< that the slot's claim names
  bool is_borrowed = false;            ///< an operator took it, so it got those names later than its token
};

/// The one list of what forbids a drain, an action and a reboot. Nothing if the machine may go down. Of several obstacles it
/// returns a pause or a freeze last, see is_enforced_by_queue().
///
/// Two machines with voters never both get a yes while they hold their slots, even in different groups: each claim names its
/// members, and the machine with the newer slot sees the older one.
[[nodiscard]] std::optional<Obstacle> may_go_down(const Conditions& conditions, const OwnSlot& slot = {});
/// The group grants no slot during a pause or a freeze, so a machine can wait for their end in the queue and keep its place.
[[nodiscard]] constexpr bool is_enforced_by_queue(Cause cause) { return cause == Cause::paused || cause == Cause::frozen; }

/// The drain itself may cause these, as when it makes an alert fire, and they are often brief.
[[nodiscard]] constexpr bool may_be_due_to_drain(Cause cause) {
  return cause == Cause::inhibitor || cause == Cause::gate || cause == Cause::cluster || cause == Cause::connection ||
         cause == Cause::reboot || cause == Cause::queue;
}

/// Whether both lists of windows are open together at some time in the next two weeks.
[[nodiscard]] bool windows_meet(const std::vector<Window>& one, const OffsetAt& one_zone, const std::vector<Window>& other,
                                const OffsetAt& other_zone, WallMillis now);

}  // namespace conclave::locksmith
