#include "conclave/locksmith_core/group_view.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <tuple>

#include "conclave/locksmith_core/trial.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {
namespace {

constexpr std::size_t shown_max = 3;

template <class Rows>
auto* find_in(Rows& rows, std::string_view id, auto name) {
  const auto found = std::find_if(rows.begin(), rows.end(), [&](const auto& row) { return name(row) == id; });
  return found == rows.end() ? nullptr : &*found;
}

std::uint64_t lost_machines(const GroupView& view) {
  return view.unknown_lost +
         static_cast<std::uint64_t>(std::count_if(view.machines.begin(), view.machines.end(),
                                                  [](const MachineView& machine) { return machine.was_auto_released; }));
}

std::string shown(const Claim& claim) { return claim.host.empty() ? claim.machine : claim.host; }

std::string holders_text(const GroupView& view) {
  std::string text;
  for (std::size_t i = 0; i < view.slots.size() && i < shown_max; ++i) text += (i == 0 ? "" : ", ") + shown(view.slots[i].claim);
  if (view.slots.size() > shown_max) text += " and " + std::to_string(view.slots.size() - shown_max) + " more";
  return text;
}

std::optional<std::uint64_t> free_number(const GroupView& view, std::uint64_t slots) {
  for (std::uint64_t number = 0; number < slots; ++number) {
    const auto is_this = [&](const SlotView& slot) { return slot.number == number; };
    if (std::none_of(view.slots.begin(), view.slots.end(), is_this)) return number;
  }
  return std::nullopt;
}

std::string shown(const MachineView& machine) { return machine.host.empty() ? machine.id : machine.host; }

bool is_down(const GroupView& view, const MachineView& machine, WallMillis now) {
  if (machine.is_healthy()) return false;
  const SlotView* const slot = slot_of(view, machine.id);
  return slot == nullptr ? machine.has_daemon : is_overdue(*slot, now);
}

/// The machines that count towards `unhealthy_max`.
std::vector<const MachineView*> counted_machines(const GroupView& view, WallMillis now) {
  std::vector<const MachineView*> machines;
  for (const MachineView& machine : view.machines)
    if (failure_of(view, machine) || is_down(view, machine, now)) machines.push_back(&machine);
  return machines;
}

/// It was shut down, has died, or has moved to another group.
bool is_absent(const GroupView& view, const MachineView& machine) {
  return machine.has_daemon && !machine.presence && slot_of(view, machine.id) == nullptr;
}

/// The policy's `unhealthy_max`, applied to a view.
struct UnhealthyLimit {
  std::uint64_t allowed = 0;
  std::set<const MachineView*> counted;
  std::set<const MachineView*> counted_for_failing;

  /// `machine` is null for one that the group does not know.
  [[nodiscard]] bool holds_back(const GroupView& view, const MachineView* machine) const {
    const auto& others = machine != nullptr && failure_of(view, *machine) ? counted_for_failing : counted;
    return others.size() - others.count(machine) > allowed;
  }
};

UnhealthyLimit unhealthy_limit(const GroupView& view, WallMillis now) {
  UnhealthyLimit limit;
  if (!view.policy.unhealthy_max) return limit;
  limit.allowed = view.policy.unhealthy_max->of(present_machines(view));
  for (const MachineView* const machine : counted_machines(view, now)) {
    limit.counted.insert(machine);
    // A failing machine that does not come back from its reboot still counts against the limit.
    if (!failure_of(view, *machine) || (!machine->presence && is_down(view, *machine, now))) limit.counted_for_failing.insert(machine);
  }
  return limit;
}

/// A reboot may bring a regressed machine its fix, but it may also bring the update that broke another one. Only an operator who has
/// seen the other's state can tell, so a single request for all machines cannot take them down one after the other.
bool passes_regressions(const GroupView& view, const std::vector<const MachineView*>& regressed, const MachineView& machine) {
  const auto failure = failure_of(view, machine);
  if (!failure || !failure->regressed) return failure && mutants::exempt_any_failing;
  const auto wish = std::ranges::find(view.wishes, machine.id, &WishView::machine);
  const SlotView* const own = slot_of(view, machine.id);
  return std::ranges::all_of(regressed, [&](const MachineView* other) {
    if (other == &machine) return true;
    const SlotView* const slot = slot_of(view, other->id);
    const bool is_ahead = slot != nullptr && (own == nullptr || slot->token < own->token);
    const bool reverts = machine.presence && machine.presence->reverts;
    return !is_ahead && (reverts || (wish != view.wishes.end() && wish->revision > other->unhealthy_since));
  });
}

bool is_held_by_regression(const GroupView& view, std::string_view machine) {
  const std::vector<const MachineView*> regressed = regressed_machines(view);
  const MachineView* const own = machine_of(view, machine);
  return !regressed.empty() && (own == nullptr || !passes_regressions(view, regressed, *own));
}

/// The waiters that no freeze holds back, in order. During a freeze these are the machines whose reboot may end it.
std::vector<WaiterView> unfrozen_waiters(const GroupView& view, WallMillis now) {
  std::vector<WaiterView> order = queue_order(view);
  if (!is_frozen(view, now)) return order;
  const std::vector<const MachineView*> regressed = regressed_machines(view);
  const UnhealthyLimit limit = unhealthy_limit(view, now);
  std::set<std::string_view> exempt, failing;
  for (const MachineView& machine : view.machines) {
    if (limit.holds_back(view, &machine) || !(regressed.empty() || passes_regressions(view, regressed, machine))) continue;
    exempt.insert(machine.id);
    if (failure_of(view, machine)) failing.insert(machine.id);
  }
  std::erase_if(order, [&](const WaiterView& waiter) { return !exempt.contains(waiter.claim.machine); });
  // Failing machines go first. Every program in the queue must compute the same order, or two could wait for each other.
  std::ranges::stable_partition(order, [&](const WaiterView& waiter) { return failing.contains(waiter.claim.machine); });
  return order;
}

/// The waiters that compete for slots, in order. Of those whose change is untried, only one in each rollout does.
std::vector<WaiterView> candidates(const GroupView& view, WallMillis now) {
  const Trials trials(view, now);
  std::set<RunId> has_first;
  std::vector<WaiterView> order;
  for (WaiterView& waiter : unfrozen_waiters(view, now)) {
    const Claim& claim = waiter.claim;
    if (trials.covers(claim) || claim.overrides_hold ||
        (!has_first.contains(claim.run) && trials.awaited_by(claim) == nullptr && has_first.insert(claim.run).second))
      order.push_back(std::move(waiter));
  }
  return order;
}

/// `rank` gives each waiter a value that sorts those of one priority.
std::vector<WaiterView> sorted_waiters(const GroupView& view, auto rank) {
  std::vector<std::tuple<std::int64_t, WallMillis, Revision, const WaiterView*>> places;
  for (const WaiterView& waiter : view.waiters)
    places.emplace_back(view.policy.order == Order::priority ? ~waiter.claim.priority : 0, rank(waiter), waiter.since, &waiter);
  std::ranges::sort(places);
  std::vector<WaiterView> order;
  for (const auto& place : places) order.push_back(*std::get<const WaiterView*>(place));
  return order;
}

std::string failures_text(const GroupView& view, const std::vector<const MachineView*>& machines) {
  std::string names;
  for (std::size_t i = 0; i < machines.size() && i < shown_max; ++i) {
    names += (i == 0 ? "" : ", ") + shown(*machines[i]);
    if (const auto failure = failure_of(view, *machines[i]); failure && !failure->detail.empty())
      names += " (" + failure->detail + ")";
  }
  if (machines.size() > shown_max) names += " and " + std::to_string(machines.size() - shown_max) + " more";
  return names;
}

/// One item for a list of advice. Empty unless one of the machines is absent.
std::string forget_advice(const GroupView& view, const std::vector<const MachineView*>& machines) {
  for (const MachineView* const machine : machines)
    if (is_absent(view, *machine)) return ", run `locksmithctl forget " + shown(*machine) + "` if that machine is gone or has moved";
  return {};
}

std::string explain_limit(const GroupView& view, WallMillis now) {
  const std::vector<const MachineView*> counted = counted_machines(view, now);
  return std::to_string(counted.size()) + (counted.size() == 1 ? " machine is" : " machines are") +
         " unhealthy; the policy allows " + amount_text(view.policy.unhealthy_max.value_or(Amount{})) + "; repair " +
         failures_text(view, counted) + forget_advice(view, counted) + ", or raise unhealthy_max";
}

}  // namespace

const SlotView* slot_of(const GroupView& view, std::string_view machine) {
  return find_in(view.slots, machine, [](const SlotView& slot) { return std::string_view(slot.claim.machine); });
}
const MachineView* machine_of(const GroupView& view, std::string_view machine) {
  return find_in(view.machines, machine, [](const MachineView& row) { return std::string_view(row.id); });
}

std::uint64_t present_machines(const GroupView& view) {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(view.machines, [&](const MachineView& machine) { return !is_absent(view, machine); }));
}

std::uint64_t effective_slots(const GroupView& view) { return view.policy.effective_slots(present_machines(view)); }

std::uint64_t over_committed(const GroupView& view) {
  const std::uint64_t slots = effective_slots(view);
  return view.slots.size() > slots ? view.slots.size() - slots : 0;
}

std::optional<Failure> failure_of(const GroupView& view, const MachineView& machine) {
  const auto& last = machine.presence ? machine.presence : machine.last_unhealthy;
  const SlotView* const slot = slot_of(view, machine.id);
  // A machine that holds a slot is expected to stop reporting.
  const bool is_excused = last && last->on_probation && (slot != nullptr || mutants::ignore_silence);
  if (last && last->regressed && !is_excused) return Failure{last->failing, true};
  if (slot != nullptr && (slot->claim.regressed || !slot->claim.failing.empty()))
    return Failure{slot->claim.failing, slot->claim.regressed};
  // An unreachable machine counts as down, which holds back failing machines too. Only a regression is remembered.
  if (machine.presence && !machine.presence->failing.empty()) return Failure{machine.presence->failing, false};
  return std::nullopt;
}

std::optional<Failure> failure_at_grant(const GroupView& view, WallMillis now, std::string_view machine) {
  const MachineView* const own = machine_of(view, machine);
  if (own == nullptr) return std::nullopt;
  if (auto failure = failure_of(view, *own)) return failure;
  if (is_down(view, *own, now) && exceeds_unhealthy_max(view, now)) return Failure{"unhealthy before its reboot", false};
  return std::nullopt;
}

std::vector<std::string> unhealthy_names(const GroupView& view, WallMillis now) {
  std::vector<std::string> names;
  for (const MachineView* const machine : counted_machines(view, now)) names.push_back(shown(*machine));
  return names;
}

std::uint64_t unhealthy_machines(const GroupView& view, WallMillis now) { return unhealthy_names(view, now).size(); }

std::uint64_t machines_that_need_a_person(const GroupView& view) {
  return static_cast<std::uint64_t>(std::count_if(view.machines.begin(), view.machines.end(), [](const MachineView& machine) {
    return machine.presence && machine.presence->needs_person;
  }));
}

std::vector<const MachineView*> regressed_machines(const GroupView& view) {
  std::vector<const MachineView*> machines;
  for (const MachineView& machine : view.machines)
    if (const auto failure = failure_of(view, machine); failure && failure->regressed) machines.push_back(&machine);
  return machines;
}

bool exceeds_unhealthy_max(const GroupView& view, WallMillis now, std::string_view machine) {
  return unhealthy_limit(view, now).holds_back(view, machine_of(view, machine));
}

bool is_frozen(const GroupView& view, WallMillis now, std::string_view machine) {
  return is_held_by_regression(view, machine) || exceeds_unhealthy_max(view, now, machine);
}

std::string explain_freeze(const GroupView& view, WallMillis now) {
  const std::vector<const MachineView*> regressed = regressed_machines(view);
  if (regressed.empty()) return explain_limit(view, now);
  return failures_text(view, regressed) + " began to fail after a reboot or an action; repair " +
         (regressed.size() == 1 ? "it" : "them, reboot one with a new `locksmithctl need-reboot HOST`") +
         forget_advice(view, regressed) + ", or go on with `locksmithctl accept " +
         (regressed.size() == 1 ? shown(*regressed.front()) : "--all") + "`";
}

FreezeNotice freeze_notice(const GroupView& view, WallMillis now) {
  const std::vector<WaiterView> order = candidates(view, now);
  if (is_frozen(view, now)) return {explain_freeze(view, now), order.empty() ? "" : order.front().claim.machine};
  if (order.empty() || order.front().key == arrival_order(view).front().key) return {};
  return {{}, order.front().claim.machine};
}

bool is_overdue(const SlotView& slot, WallMillis now) { return slot.claim.deadline != 0 && slot.claim.deadline < now; }

std::vector<WaiterView> arrival_order(const GroupView& view) {
  return sorted_waiters(view, [](const WaiterView&) { return WallMillis{0}; });
}

std::vector<WaiterView> queue_order(const GroupView& view) {
  // A waiter that gives no time of need may be a program that goes by arrival. It stays behind all that came before it, or the
  // two could wait for each other.
  std::map<Revision, WallMillis> latest;
  for (const WaiterView& waiter : view.waiters)
    latest[waiter.since] = waiter.claim.needed_since != 0 ? waiter.claim.needed_since : waiter.claim.at;
  WallMillis so_far = 0;
  for (auto& [arrival, time] : latest) time = so_far = std::max(so_far, time);
  return sorted_waiters(view, [&](const WaiterView& waiter) {
    return waiter.claim.needed_since != 0 ? waiter.claim.needed_since : latest.at(waiter.since);
  });
}

std::string_view name_of(GroupState state) {
  static constexpr std::array<std::string_view, 6> names{"open", "broken", "paused", "frozen", "full", "resting"};
  return names[static_cast<std::size_t>(state)];
}

GroupState state_of(const GroupView& view, WallMillis now, std::string_view machine) {
  if (view.broken) return GroupState::broken;
  if (view.policy.paused) return GroupState::paused;
  if (is_frozen(view, now, machine)) return GroupState::frozen;
  const std::uint64_t slots = effective_slots(view) + (mutants::one_slot_too_many ? 1 : 0);
  if (view.slots.size() >= slots) return GroupState::full;
  if (view.is_resting) return GroupState::resting;
  return GroupState::open;
}

std::string explain(const GroupView& view, WallMillis now, std::string_view machine) {
  switch (state_of(view, now, machine)) {
    case GroupState::open: return "slots are free";
    case GroupState::broken: return "the group's policy cannot be read: " + *view.broken;
    case GroupState::paused:
      return "the group is paused" + (view.policy.paused_by.empty() ? std::string() : " by " + view.policy.paused_by);
    case GroupState::frozen: return is_held_by_regression(view, machine) ? explain_freeze(view, now) : explain_limit(view, now);
    case GroupState::full:
      return std::to_string(view.slots.size()) + " of " + std::to_string(effective_slots(view)) + " slots are taken" +
             (view.slots.empty() ? std::string() : ", by " + holders_text(view));
    case GroupState::resting: return "the spacing interval since the last slot has not passed";
  }
  return {};
}

Verdict judge(const GroupView& view, std::string_view waiter_key, WallMillis now, std::string_view machine) {
  const auto own = std::ranges::find(view.waiters, waiter_key, &WaiterView::key);
  if (own != view.waiters.end()) machine = own->claim.machine;
  if (state_of(view, now, machine) != GroupState::open) return {std::nullopt, explain(view, now, machine)};
  if (own != view.waiters.end())
    if (const MachineView* const awaited = Trials(view, now).awaited_by(own->claim)) return {std::nullopt, explain_trial(*awaited)};
  const std::uint64_t slots = effective_slots(view) + (mutants::one_slot_too_many ? 1 : 0);
  const std::vector<WaiterView> order = candidates(view, now);
  const auto place = std::ranges::find(order, waiter_key, &WaiterView::key);
  if (place == order.end() && own != view.waiters.end()) return {std::nullopt, "another machine goes first, and alone"};
  const auto ahead = static_cast<std::size_t>(place - order.begin());
  const std::uint64_t free = view.policy.spacing.count() > 0 ? 1 : slots - view.slots.size();  // after each the group rests
  if (ahead >= free) return {std::nullopt, "machines ahead in the queue: " + std::to_string(ahead)};
  return {free_number(view, slots), {}};
}

const SlotView* due_for_auto_release(const GroupView& view) {
  if (view.broken || !view.policy.auto_release || lost_machines(view) >= view.policy.auto_release->down_max) return nullptr;
  for (const SlotView& slot : view.slots) {
    const MachineView* const machine = machine_of(view, slot.claim.machine);
    // Who is heard is not away, however unwell: what ails it would ail the next one, too, and it would not count as lost.
    if (slot.is_past_auto_release && (machine == nullptr || !machine->presence)) return &slot;
  }
  return nullptr;
}

}  // namespace conclave::locksmith
