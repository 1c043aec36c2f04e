#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/locksmith_core/run.hpp"
#include "conclave/recipes_core/place.hpp"
#include "conclave/recipes_core/reboot_slots.hpp"

/// A group of machines in the store: a reboot lock (docs/internals/recipes.md) with a policy, an order, machines that are known, and a
/// history. Coroutines over the port of the recipes, so that they run on a client's thread and in the simulation.
namespace conclave::locksmith::fleet {

using recipes::core::Call;
using recipes::core::Detached;
using recipes::core::HubPtr;
using recipes::core::KeeperOptions;
using recipes::core::KeptLeasePtr;
using recipes::core::PlacePtr;
using recipes::core::Store;
using recipes::core::Task;

/// How many entries a group's history keeps, about.
inline constexpr std::uint64_t history_entries_max = 1000;

struct Taken {
  std::optional<SlotView> slot;
  bool had_it = false;  ///< from before
  std::string why_not;
};

/// Tells a waiter why it waits. `frozen`: a freeze holds it back, which look_own() does not report.
using OnWait = std::function<void(const std::string& why, bool frozen)>;
/// Finds a time zone by its name.
using ZoneLoader = std::function<Result<OffsetAt>(const std::string& name)>;
using Watches = std::vector<recipes::core::WatchHold>;

struct ReleaseRequest {
  std::string machine;
  std::string boot;  ///< the present one of the machine, of `released` and `returned`
  Deed deed = Deed::released;
  std::string by;
  std::string detail;
  std::optional<Revision> token;  ///< only this slot and no later one
  bool has_moved = false;         ///< the machine has another group or id now, so the same write removes it from this group
  bool has_acted = false;         ///< the slot has served an action, so `released` needs no new boot
};

/// A value: its calls outlive it. Slots are given by RebootSlots, in one write that holds only if the policy is
/// unchanged and nobody got one since it was read; so never are more given than the policy allows at that revision, and none twice.
class Group {
 public:
  Group(HubPtr hub, KeeperOptions keeper, std::string name);

  [[nodiscard]] const std::string& name() const { return name_; }
  /// Another group in the same store.
  [[nodiscard]] Group sibling(std::string name) const { return Group(hub_, keeper_, std::move(name)); }
  [[nodiscard]] Store& store() const { return hub_->store(); }
  [[nodiscard]] const HubPtr& hub() const { return hub_; }
  [[nodiscard]] recipes::core::RebootSlots slots() const { return {hub_, keeper_, budget_}; }

  /// One read; writes nothing, and makes no group.
  [[nodiscard]] Task<Result<GroupView>> look(Call call) const { return look_at(*this, std::move(call)); }
  /// Only the policy, the spacing, the cluster ids, and this machine's slot and wish, so its size does not depend on the group's.
  /// The view has no machines and never reports a freeze.
  [[nodiscard]] Task<Result<GroupView>> look_own(std::string machine, Call call) const {
    return look_at_own(*this, std::move(machine), std::move(call));
  }
  /// While the result lives, `waiting` ends when a freeze may have begun for `machine` since `view`, which is from look(). It misses
  /// a slot that becomes overdue.
  [[nodiscard]] Watches watch_health(recipes::core::Waiting& waiting, GroupView view, std::string machine) const;
  /// Queues for a slot, and gives the one that the machine has already. `wait` false: only if one is there at once. A wait that
  /// ends at the call's deadline is no error: `why_not` tells what was missing. Told as it waits: `on_wait`, with why.
  /// Until `not_before` it only holds its place in the queue.
  [[nodiscard]] Task<Result<Taken>> take(Claim claim, bool wait, OnWait on_wait, Call call,
                                         Instant not_before = Instant::min()) const {
    return take_slot(*this, std::move(claim), wait, std::move(on_wait), not_before, std::move(call));
  }
  /// Like take(), which leaves the windows to its caller, but only while a window is open. It is one attempt for outlast_outages():
  /// a refusal is the error deadline_passed, which comes early if the window has closed during the wait in the queue.
  [[nodiscard]] Task<Result<SlotView>> take_in_window(Claim claim, ZoneLoader zones, Call call) const {
    return take_slot_in_window(*this, std::move(claim), std::move(zones), std::move(call));
  }
  /// Whether there was a slot to give back. invalid_argument if the request's deed is not allowed now, saying why.
  [[nodiscard]] Task<Result<bool>> release(ReleaseRequest request, Call call) const {
    return give_back(*this, std::move(request), std::move(call));
  }
  using Edit = std::function<Result<Policy>(Policy)>;
  /// Changes the policy, again if somebody else changes it meanwhile; makes the group if there is none. What results is checked. A
  /// record that cannot be read is an error, or with `over_broken` taken for the usual one.
  [[nodiscard]] Task<Result<Policy>> change(Edit edit, Entry entry, Call call, bool over_broken = false) const {
    return change_policy(*this, std::move(edit), std::move(entry), over_broken, std::move(call));
  }
  /// The newest `count` entries, the oldest of them first.
  [[nodiscard]] Task<Result<std::vector<Entry>>> history(std::uint64_t count, Call call) const {
    return read_history(*this, count, std::move(call));
  }
  [[nodiscard]] Task<Result<bool>> wish(std::string machine, Wish wish, Call call) const {
    return make_wish(*this, std::move(machine), std::move(wish), std::move(call));
  }
  /// Removes the wish that was made at this revision, and no later one.
  [[nodiscard]] Task<Result<bool>> fulfil(std::string machine, Revision made, Call call) const {
    return remove_wish(*this, std::move(machine), made, std::move(call));
  }
  /// Removes the machine's wish on an operator's word. False if it has none.
  [[nodiscard]] Task<Result<bool>> cancel_wish(std::string machine, std::string by, Call call) const {
    return withdraw_wish(*this, std::move(machine), std::move(by), std::move(call));
  }

  /// The latest run. Without `with_results`, its size does not depend on what the machines have reported.
  [[nodiscard]] Task<Result<RunView>> look_at_run(bool with_results, Call call) const {
    return read_run(*this, with_results, std::move(call));
  }
  /// Gives the run its id and time, and stores it. It writes only run_key(). Errors: invalid_argument for a bad name or argument;
  /// already_exists while machines wait for another run; unsupported if why_no_run() objects to a machine.
  [[nodiscard]] Task<Result<Run>> start_run(Run run, Call call) const { return write_run(*this, std::move(run), std::move(call)); }
  /// No further machine begins the latest run. False if none would have anyway. It writes only run_key().
  [[nodiscard]] Task<Result<bool>> cancel_run(std::string by, Call call) const {
    return close_run(*this, std::move(by), std::move(call));
  }
  /// Stores the failure, unless one of this run or of a later one is stored.
  [[nodiscard]] Txn failure_of_run(const RunFailure& failure) const;

  /// The group knows the machine no more. invalid_argument if it has a slot or is heard.
  [[nodiscard]] Task<Result<bool>> forget(std::string machine, std::string by, Call call) const {
    return forget_machine(*this, std::move(machine), std::move(by), std::move(call));
  }

  /// Accepts the machine as it is now, and waits until its daemon has done so. False if there is nothing to accept.
  [[nodiscard]] Task<Result<bool>> accept(std::string machine, std::string by, Call call) const {
    return accept_machine(*this, std::move(machine), std::move(by), std::move(call));
  }

  /// A machine that has no daemon, and speaks FleetLock instead, counts as one of the group's from now on.
  [[nodiscard]] Task<Result<bool>> meet(std::string machine, Call call) const {
    return meet_machine(*this, std::move(machine), std::move(call));
  }
  /// Removes all that the group has, its history too; false if there was nothing. invalid_argument while a machine has a slot, waits
  /// for one or is heard.
  [[nodiscard]] Task<Result<bool>> remove(Call call) const { return remove_group(*this, std::move(call)); }

  // Keys; docs/internals/recipes.md has those of a reboot lock, docs of locksmith the others.
  [[nodiscard]] std::string policy_key() const { return budget_; }
  [[nodiscard]] std::string directory(std::string_view part) const { return budget_ + "//" + std::string(part) + "/"; }
  [[nodiscard]] std::string key(std::string_view part, std::string_view machine) const {
    return directory(part) + std::string(machine);
  }
  [[nodiscard]] std::string rest_key() const { return budget_ + "//rest"; }
  /// Written with every change of a policy that has a spacing. See GroupView::rests_after_release.
  [[nodiscard]] std::string rest_after_release_key() const { return budget_ + "//rest-after-release"; }
  [[nodiscard]] std::string resumed_key() const { return budget_ + "//resumed"; }
  [[nodiscard]] std::string notified_key() const { return budget_ + "//notified"; }
  [[nodiscard]] std::string frozen_key() const { return budget_ + "//frozen"; }
  [[nodiscard]] std::string failed_run_key() const { return budget_ + "//failed-run"; }
  /// It lies outside the group's other keys, all of which a daemon's login may write.
  [[nodiscard]] std::string run_key() const { return "/conclave/action/" + name_; }

 private:
  class Admission;
  [[nodiscard]] Op entry_op(Entry entry) const;

  static Task<Result<GroupView>> look_at(Group self, Call call);
  static Task<Result<GroupView>> look_at_own(Group self, std::string machine, Call call);
  static Task<Result<Taken>> take_slot(Group self, Claim claim, bool wait, OnWait on_wait, Instant not_before, Call call);
  static Task<Result<SlotView>> take_slot_in_window(Group self, Claim claim, ZoneLoader zones, Call call);
  static Task<Result<bool>> give_back(Group self, ReleaseRequest request, Call call);
  static Task<Result<Policy>> change_policy(Group self, Edit edit, Entry entry, bool over_broken, Call call);
  static Task<Result<std::vector<Entry>>> read_history(Group self, std::uint64_t count, Call call);
  static Task<bool> trim_history(Group self);
  static Task<Result<bool>> make_wish(Group self, std::string machine, Wish wish, Call call);
  static Task<Result<bool>> remove_wish(Group self, std::string machine, Revision made, Call call);
  static Task<Result<bool>> withdraw_wish(Group self, std::string machine, std::string by, Call call);
  static Task<Result<RunView>> read_run(Group self, bool with_results, Call call);
  static Task<Result<Run>> write_run(Group self, Run run, Call call);
  static Task<Result<bool>> close_run(Group self, std::string by, Call call);
  /// Removes the machine from the group, without conditions.
  [[nodiscard]] Txn removal(const GroupView& view, const std::string& machine, std::string by) const;
  static Task<Result<bool>> forget_machine(Group self, std::string machine, std::string by, Call call);
  static Task<Result<bool>> accept_machine(Group self, std::string machine, std::string by, Call call);
  static Task<Result<bool>> meet_machine(Group self, std::string machine, Call call);
  static Task<Result<bool>> remove_group(Group self, Call call);

  HubPtr hub_;
  KeeperOptions keeper_;
  std::string name_;
  std::string budget_;
};

/// The names of the groups that there are, in order.
[[nodiscard]] Task<Result<std::vector<std::string>>> group_names(HubPtr hub, Call call);

struct GroupSlot {
  Group group;
  SlotView slot;  ///< without its number
};
/// The slots of all groups, read one group after the other. It has every slot that exists from before the call until after it.
[[nodiscard]] Task<Result<std::vector<GroupSlot>>> all_slots(Group any, Call call);
/// Those of them that name conclave members, except that of `machine` in the group `own`: Conditions::other_slots.
[[nodiscard]] Task<Result<std::vector<SlotView>>> other_member_slots(Group own, std::string machine, Call call);

}  // namespace conclave::locksmith::fleet
