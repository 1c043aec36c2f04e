#include <algorithm>

#include "conclave/locksmith_core/machine_status.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "probation.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

constexpr std::uint64_t history_entries_slack = 100;

/// Whether this may be done to this slot now.
Result<void> may_release(const GroupView& view, const SlotView& slot, const ReleaseRequest& request) {
  const bool same_boot = !slot.claim.boot.empty() && slot.claim.boot == request.boot;
  if (request.deed == Deed::released && same_boot && !request.has_acted)
    return fail(Errc::invalid_argument, "the machine has not rebooted since it took its slot");
  if (request.deed == Deed::returned && !same_boot)
    return fail(Errc::invalid_argument,
                "the machine has rebooted since it took its slot; its daemon releases the slot once it is healthy");
  const MachineView* const machine = machine_of(view, slot.claim.machine);
  // A daemon in these stages has no slot of its own: it is a person's.
  const auto at_rest = [](std::optional<Stage> stage) { return stage == Stage::idle || stage == Stage::waiting; };
  bool looked_after = machine != nullptr && machine->presence && !at_rest(reported_stage(*machine->presence));
  // A daemon leaves an operator's slot alone, unless `locksmithctl reboot` has lent it.
  if (looked_after && machine->presence->version >= actions_version && slot.claim.is_hold(machine->presence->boot))
    looked_after = std::ranges::any_of(view.wishes,
                                       [&](const WishView& one) { return one.machine == machine->id && one.wish.overrides_hold; });
  if (request.deed == Deed::unlocked && looked_after)
    return fail(Errc::invalid_argument, "the daemon of " + slot.claim.machine + " is busy (" + machine->presence->state +
                                            ") and will release the slot itself; to override, use `locksmithctl evict`");
  return {};
}

/// A machine's own presence can outlast its move to another group or id, until the lease expires.
bool is_id_used_by_another(const GroupView& view, const Claim& claim, const std::string& boot) {
  const MachineView* const machine = machine_of(view, claim.machine);
  return machine != nullptr && machine->presence && machine->presence->host != claim.host && machine->presence->boot != boot;
}

}  // namespace

Task<Result<bool>> Group::give_back(Group self, ReleaseRequest request, Call call) {
  call.reserve = Reserve::half;  // for the entry in the history
  Result<bool> settled = co_await self.slots().settle(request.machine, call);
  if (!settled) co_return settled;
  // A daemon's own release depends on nothing but its slot and the policy.
  const bool is_own = request.deed == Deed::released || request.deed == Deed::returned;
  auto looking = is_own && !request.has_moved ? self.look_own(request.machine, call) : self.look(call);
  Result<GroupView> view = co_await std::move(looking);
  if (!view) co_return fail(std::move(view.error()));
  const SlotView* const found = slot_of(*view, request.machine);
  if (found == nullptr || (request.token && found->token != *request.token)) co_return false;
  const SlotView slot = *found;
  const bool is_daemon = request.by == daemon_name;
  if (is_daemon && slot.claim.is_hold(request.boot)) co_return false;
  if (const auto may = may_release(*view, slot, request); !may) co_return fail(may.error());
  Txn txn = self.slots().release(request.machine, slot.key, slot.token);
  if (is_daemon) txn.when({Keys::one(slot.key), Compare::Target::mod, Compare::Relation::less, view->revision.next().value(), {}});
  if (request.deed == Deed::auto_released) {
    txn.when(Compare::missing(self.key("due", request.machine))).when(Compare::missing(self.key("alive", request.machine)));
    txn.when(Compare::mod_revision_is(self.budget_, view->policy_revision));
    txn.when(none_since(self.directory("lost"), Compare::Target::create, view->revision));
    txn.then(put(self.key("lost", request.machine), to_json(slot.claim)));
  }
  txn.then(erase(self.key("due", request.machine)));
  if (request.deed == Deed::released) txn.then(erase(self.notified_key()));
  const bool has_rebooted = request.deed == Deed::released || request.deed == Deed::unlocked;
  if (has_rebooted && view->rests_after_release && view->policy.spacing.count() > 0) {
    Write::LeaseGrant grant{LeaseId{}, view->policy.spacing, self.keeper_.owner, "locksmith: spacing"};
    auto rest = co_await execute<LeaseGranted>(self.store(), Write{std::move(grant), {}}, call);
    if (!rest) co_return fail(std::move(rest.error()));
    txn.then(put(self.rest_key(), request.machine, rest->id));
  }
  txn.then(self.entry_op({0, request.deed, request.machine, slot.claim.host, request.detail, request.by}));
  // Only the slot leads a restarted daemon to its former group, which the machine's last report may keep frozen.
  if (request.has_moved && !is_id_used_by_another(*view, slot.claim, request.boot)) {
    Txn removal = self.removal(*view, request.machine, request.by);
    removal.when({Keys::one(self.key("alive", request.machine)), Compare::Target::create, Compare::Relation::less,
                  view->revision.next().value(), {}});
    txn.then(std::move(removal));
  }
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  if (is_daemon && !succeeded(*reply)) co_return fail(unanswered, "an operator may have just taken the slot over");
  if (self.hub_->served())  // its store ends with the call
    (void)co_await trim_history(self);
  else
    start(trim_history(self), [](bool) {});
  co_return succeeded(*reply);
}

Task<Result<Policy>> Group::change_policy(Group self, Edit edit, Entry entry, bool over_broken, Call call) {
  if (entry.deed == Deed::resumed) {
    Result<bool> ended = co_await end_restored_probations(self, call);
    if (!ended) co_return fail(std::move(ended.error()));
  }
  while (true) {
    auto row = co_await execute<RangeResult>(self.store(), newest(row_of(self.budget_)), call);
    if (!row) co_return fail(std::move(row.error()));
    Policy policy;
    Compare unchanged = Compare::missing(self.budget_);
    if (!row->kvs.empty()) {
      unchanged = Compare::mod_revision_is(self.budget_, row->kvs.front().mod_revision);
      auto parsed = parse_policy(row->kvs.front().value);
      if (!parsed && !over_broken) co_return fail(std::move(parsed.error()));
      policy = parsed ? std::move(*parsed) : salvage_policy(row->kvs.front().value);
    }
    Result<Policy> edited = edit(policy);
    if (!edited) co_return fail(std::move(edited.error()));
    if (const auto valid = check(*edited); !valid) co_return fail(valid.error());
    // A resume also ends the stop after a restore, so it is recorded, and wakes the daemons, even if the group is not paused.
    const bool resumes = entry.deed == Deed::resumed;
    const bool is_same = !resumes && !row->kvs.empty() && to_json(*edited) == row->kvs.front().value;
    const bool sets_spacing = entry.deed == Deed::changed && edited->spacing.count() > 0;
    if (is_same && !sets_spacing) co_return edited;
    Txn txn;
    txn.when(std::move(unchanged));
    if (is_same) txn.when(Compare::missing(self.rest_after_release_key()));
    if (!is_same) txn.then(put(self.budget_, to_json(*edited)));
    if (sets_spacing) txn.then(put(self.rest_after_release_key(), {}));
    if (resumes) txn.then(put(self.resumed_key(), std::to_string(row->header.cluster.value())));
    if (resumes || !entry.by.empty()) txn.then(self.entry_op(entry));
    Result<Reply> written = co_await execute(self.store(), write_of(std::move(txn)), call);
    if (!written) co_return fail(std::move(written.error()));
    if (succeeded(*written) || is_same) co_return edited;
  }
}

Task<Result<std::vector<Entry>>> Group::read_history(Group self, std::uint64_t count, Call call) {
  RangeOp op;
  op.keys = Keys::prefix(self.directory("history"));
  op.limit = count;
  op.sort_order = SortOrder::descending;
  auto range = co_await execute<RangeResult>(self.store(), newest(std::move(op)), call);
  if (!range) co_return fail(std::move(range.error()));
  std::vector<Entry> entries;
  for (const KeyValue& kv : range->kvs)
    if (auto entry = entry_from_json(kv.value)) entries.push_back(std::move(*entry));
  std::reverse(entries.begin(), entries.end());
  co_return entries;
}

/// Deletes the oldest entries, many at once and so seldom.
Task<bool> Group::trim_history(Group self) {
  Call call;
  call.deadline = self.store().now() + seconds(10);
  Result<Reply> counted = co_await execute(self.store(), newest(count_of(self.directory("history"))), call);
  const auto* count = counted ? std::get_if<RangeResult>(&counted->body) : nullptr;
  if (count == nullptr || count->count < history_entries_max + history_entries_slack) co_return false;
  RangeOp oldest;
  oldest.keys = Keys::prefix(self.directory("history"));
  oldest.limit = count->count - history_entries_max;
  oldest.keys_only = true;
  Result<Reply> reply = co_await execute(self.store(), newest(std::move(oldest)), call);
  const auto* range = reply ? std::get_if<RangeResult>(&reply->body) : nullptr;
  if (range == nullptr || range->kvs.empty()) co_return false;
  DeleteOp all{Keys::range(self.directory("history"), range->kvs.back().key + std::string(1, '\0')), false};
  co_return (co_await execute(self.store(), Write{std::move(all), {}}, call)).has_value();
}

Task<Result<bool>> Group::make_wish(Group self, std::string machine, Wish wish, Call call) {
  if (wish.at == 0) wish.at = self.store().wall_millis();
  Txn txn;
  txn.then(put(self.key("wish", machine), to_json(wish)));
  txn.then(self.entry_op({0, Deed::wished, machine, {}, wish.reason, wish.by}));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

Task<Result<bool>> Group::remove_wish(Group self, std::string machine, Revision made, Call call) {
  Txn txn;
  txn.when(Compare::mod_revision_is(self.key("wish", machine), made)).then(erase(self.key("wish", machine)));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply);
}

Task<Result<bool>> Group::withdraw_wish(Group self, std::string machine, std::string by, Call call) {
  Txn txn;
  txn.when(Compare::exists(self.key("wish", machine))).then(erase(self.key("wish", machine)));
  txn.then(self.entry_op({0, Deed::cancelled, machine, {}, {}, std::move(by)}));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply);
}

Txn Group::removal(const GroupView& view, const std::string& machine, std::string by) const {
  Txn txn;
  for (const char* const part :
       {"known", "alive", "probation", "lost", "wish", "visitor", "unhealthy", "ask", "accept", "trial", "result"})
    txn.then(erase(key(part, machine)));
  if (!view.policy_revision.is_zero()) {
    PutOp touch = put(budget_, {});  // what goes by a percentage is decided anew
    touch.ignore_value = true;
    txn.then(std::move(touch));
  }
  const MachineView* const known = machine_of(view, machine);
  txn.then(entry_op({0, Deed::forgot, machine, known == nullptr ? "" : known->host, {}, std::move(by)}));
  return txn;
}

Task<Result<bool>> Group::forget_machine(Group self, std::string machine, std::string by, Call call) {
  Result<GroupView> view = co_await self.look(call);
  if (!view) co_return fail(std::move(view.error()));
  if (slot_of(*view, machine) != nullptr) co_return fail(Errc::invalid_argument, machine + " has a slot; evict it first");
  const MachineView* const known = machine_of(*view, machine);
  if (known != nullptr && known->presence)
    co_return fail(Errc::invalid_argument,
                   "the daemon of " + machine + " is running and would register it again; stop the daemon first");
  Txn txn = self.removal(*view, machine, std::move(by));
  txn.when(Compare::missing(self.key("machine", machine))).when(Compare::missing(self.key("alive", machine)));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return known != nullptr&& succeeded(*reply);
}

Task<Result<bool>> Group::meet_machine(Group self, std::string machine, Call call) {
  const std::string key = self.key("visitor", machine);
  Txn txn;
  txn.when(Compare::missing(key)).then(put(key, to_json(Presence{})));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply);
}

Task<Result<bool>> Group::remove_group(Group self, Call call) {
  Result<GroupView> view = co_await self.look(call);
  if (!view) co_return fail(std::move(view.error()));
  const auto heard = std::count_if(view->machines.begin(), view->machines.end(), [](const auto& one) { return one.presence.has_value(); });
  const auto in_use = view->slots.size() + view->waiters.size() + static_cast<std::size_t>(heard);
  if (in_use > 0)
    co_return fail(Errc::invalid_argument, "the group is in use; slots taken: " + std::to_string(view->slots.size()) +
                                               ", machines waiting: " + std::to_string(view->waiters.size()) +
                                               ", daemons running: " + std::to_string(heard));
  Txn txn;
  for (const char* const part : {"slot", "queue", "alive"}) txn.when(no_key_under(self.directory(part)));
  // Without its record of a failure, a run would open again.
  if (const Result<RunView> runs = co_await self.look_at_run(false, call); runs && runs->run) txn.then(erase(self.run_key()));
  txn.then(erase(self.budget_)).then(DeleteOp{Keys::prefix(self.budget_ + "//"), false});
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  if (!succeeded(*reply)) co_return fail(Errc::invalid_argument, "a machine began to use the group during the removal");
  co_return !view->policy_revision.is_zero() || !view->machines.empty() || !view->wishes.empty();
}

}  // namespace conclave::locksmith::fleet
