#include <algorithm>
#include <tuple>

#include "queueing.hpp"
#include "reading.hpp"

/// Decides when a group is worth reading again. Events are applied to a copy of the last view, and the wait ends only if they
/// change what follows from it. Otherwise each machine's report would cause a read of all machines.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// No event tells that a slot has become overdue, or that a notice could not be written.
constexpr Duration head_refresh_interval = seconds(60);
/// With more unhealthy machines, a freeze's text waits for the refresh, because each new text goes to every waiter.
constexpr std::uint64_t prompt_names_max = 3;

/// A key of the form GROUP//part/name.
struct KeyParts {
  std::string part;
  std::string name;
};

KeyParts split(const Group& group, const std::string& key) {
  const std::string rest = key.substr(group.policy_key().size() + 2);
  const std::size_t slash = rest.find('/');
  return {rest.substr(0, slash), slash == std::string::npos ? "" : rest.substr(slash + 1)};
}

MachineView& find_or_add(GroupView& view, const std::string& id) {
  const auto found = std::ranges::find(view.machines, id, &MachineView::id);
  if (found != view.machines.end()) return *found;
  // A daemon's presence follows its `known` key at once, so it does not count as unreachable in between.
  return view.machines.emplace_back(MachineView{id, {}, std::nullopt, false, false});
}

/// Whether the machine's health has changed.
bool set_presence(MachineView& machine, std::optional<Presence> presence) {
  const auto health = [](const std::optional<Presence>& of) {
    return std::tuple(of.has_value(), of && of->healthy, of && !of->failing.empty(), of && of->regressed, of && of->reverts);
  };
  const bool changed = health(machine.presence) != health(presence);
  machine.presence = std::move(presence);
  machine.has_daemon = true;
  return changed;
}

/// The health of a daemon that has just written this `unhealthy` record.
Presence presence_behind(Presence record) {
  if (!record.on_probation) return record;
  record.failing = record.detail;
  record.regressed = false;
  return record;
}

/// Whether the event has changed the slots, the queue or the machines in a way that can matter.
bool apply_event(const Group& group, GroupView& view, const conclave::Event& event) {
  const KeyValue& kv = event.kv;
  const KeyParts key = split(group, kv.key);
  const bool exists = event.kind == EventKind::put;
  if (key.part == "alive")
    return set_presence(find_or_add(view, key.name), exists ? std::optional(presence_from_json(kv.value)) : std::nullopt);
  if (key.part == "unhealthy") {
    MachineView& machine = find_or_add(view, key.name);
    machine.last_unhealthy = exists ? std::optional(presence_from_json(kv.value)) : std::nullopt;
    machine.unhealthy_since = kv.mod_revision;
    // The same write has the presence, but not every watch sees that.
    const Presence health = presence_behind(machine.last_unhealthy.value_or(Presence{}));
    Presence presence = machine.presence.value_or(Presence{});
    presence.healthy = health.healthy;
    presence.failing = health.failing;
    presence.regressed = health.regressed;
    set_presence(machine, std::move(presence));
    return true;
  }
  if (key.part == "trial") {
    find_or_add(view, key.name).trial = exists ? std::optional(trial_from_json(kv.value)) : std::nullopt;
    return true;
  }
  if (key.part == "frozen") view.notice.reason = exists ? kv.value : "";
  if (key.part == "exempt" && (exists || view.notice.exempt == key.name)) view.notice.exempt = exists ? key.name : "";
  if (key.part == "wish") {
    std::erase_if(view.wishes, [&](const WishView& wish) { return wish.machine == key.name; });
    if (exists) view.wishes.push_back({key.name, wish_from_json(kv.value), kv.mod_revision});
    return true;
  }
  if (key.part == "slot") {
    const auto slot = std::ranges::find(view.slots, kv.key, &SlotView::key);
    if (event.is_create())
      view.slots.push_back(slot_from(group, kv));
    else if (slot != view.slots.end() && exists)
      slot->claim = claim_from_json(kv.value);
    else if (slot != view.slots.end())
      view.slots.erase(slot);
    return true;
  }
  if (key.part == "queue") {
    if (event.is_create()) view.waiters.push_back({kv.key, kv.create_revision, claim_from_json(kv.value)});
    if (!exists) std::erase_if(view.waiters, [&](const WaiterView& waiter) { return waiter.key == kv.key; });
    return true;
  }
  const bool joins = exists && (key.part == "known" || key.part == "visitor");
  if (joins) find_or_add(view, key.name);
  return joins;
}

/// Like Waiting::on_events(), but only for the revisions that `matters` accepts.
WatchHold watch_if(Store& store, Waiting& waiting, WatchOptions options, std::function<bool(const WatchEvents&)> matters) {
  auto on_notice = [promise = waiting.promise(), matters = std::move(matters)](const WatchNotice& notice) {
    const auto* ended = std::get_if<WatchEnded>(&notice);
    if (ended != nullptr && ended->reason.code != Errc::compacted) return promise->set(fail(ended->reason));
    const auto* events = std::get_if<WatchEvents>(&notice);
    if (ended != nullptr || (events != nullptr && matters(*events))) promise->set(true);
  };
  return {store, store.watch(std::move(options), std::move(on_notice))};
}

/// Everything that a waiter concludes from a view.
auto conclusions(const Group& group, const GroupView& view, const std::string& key, const std::string& machine, WallMillis now) {
  const GroupState state = state_of(view, now, machine);
  FreezeNotice notice = freeze_notice(view, now);
  const bool frozen = !notice.reason.empty();
  if (unhealthy_machines(view, now) > prompt_names_max) notice.reason.clear();
  // While it is another machine's turn, slots that come and go do not concern this one.
  const bool is_behind = !frozen && !notice.exempt.empty() && notice.exempt != machine;
  return std::tuple(is_behind ? GroupState::full : state,
                    is_behind || state == GroupState::frozen ? "" : judge(view, key, now).why_not, frozen, notice,
                    is_head(group, view, key), slot_of(view, machine) != nullptr, due_for_auto_release(view) != nullptr);
}

}  // namespace

Watches Group::watch_health(Waiting& waiting, GroupView view, std::string machine) const {
  const Revision from = view.revision.next();
  const bool was_frozen = is_frozen(view, store().wall_millis(), machine);
  const auto copy = std::make_shared<GroupView>(std::move(view));
  const auto matters = [group = *this, copy, machine = std::move(machine), was_frozen](const WatchEvents& batch) {
    for (const conclave::Event& event : batch.events) apply_event(group, *copy, event);
    return is_frozen(*copy, group.store().wall_millis(), machine) != was_frozen;
  };
  // A group can have many holders, so they do not watch the updates of presences.
  Watches watches;
  watches.push_back(watch_if(store(), waiting, {.keys = Keys::prefix(directory("unhealthy")), .from = from}, matters));
  watches.push_back(watch_if(store(), waiting, {.keys = Keys::prefix(directory("slot")), .from = from}, matters));
  watches.push_back(watch_if(store(), waiting, {.keys = Keys::prefix(directory("alive")), .from = from, .no_put = true}, matters));
  return watches;
}

Task<Result<bool>> await_change(Group group, PlacePtr place, std::string machine, GroupView view, Call call) {
  Store& store = group.store();
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  const Revision from = view.revision.next();
  const auto before = conclusions(group, view, place->key(), machine, store.wall_millis());
  auto matters = [group, key = place->key(), machine, before, stored = view.notice,
                  copy = GroupView(view)](const WatchEvents& batch) mutable {
    bool changed = false;
    for (const conclave::Event& event : batch.events) {
      const std::string part = split(group, event.kv.key).part;
      if (event.kv.key == key) return true;
      if (event.kind != EventKind::put && (part == "rest" || part == "due" || part == "lost")) return true;
      changed = apply_event(group, copy, event) || changed;
    }
    if (copy.notice != stored) return true;
    return changed && conclusions(group, copy, key, machine, group.store().wall_millis()) != before;
  };
  Waiting waiting(store, call, place->lease());
  waiting.on_events({.keys = Keys::one(group.policy_key()), .from = from, .keys_only = true});
  const WatchHold watch =
      watch_if(store, waiting, {.keys = Keys::prefix(group.policy_key() + "//"), .from = from}, std::move(matters));
  const Timer refresh(store, store.now() + head_refresh_interval, [promise = waiting.promise()] { promise->set(true); });
  Result<bool> changed = co_await waiting.wait();
  co_return changed;
}

}  // namespace conclave::locksmith::fleet
