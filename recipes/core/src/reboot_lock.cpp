#include "conclave/recipes_core/reboot_lock.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>

#include "conclave/base/text.hpp"
#include "waiter.hpp"

namespace conclave::recipes::core {
namespace {

Request read_of(Txn txn) {
  Read read;
  read.query = std::move(txn);
  return read;
}

std::optional<RebootHolding> slot_of(const RebootView& view, const std::string& machine) {
  for (const RebootHolding& holding : view.holders)
    if (holding.record.machine == machine) return holding;
  return std::nullopt;
}

std::optional<std::uint64_t> free_slot(const RebootSlots& slots, const RebootView& view) {
  if (view.budget.paused || view.holders.size() >= view.budget.slots) return std::nullopt;
  std::set<std::string_view> taken;
  for (const RebootHolding& holding : view.holders) taken.insert(holding.guard.key);
  for (std::uint64_t number = 0; number < view.budget.slots; ++number)
    if (!taken.contains(slots.slot_key(number))) return number;
  return std::nullopt;
}

/// One if the head of the queue could take a slot now, else zero.
Task<Result<std::uint64_t>> reboot_turns(RebootSlots slots, Call call) {
  Txn query;
  query.then(row_of(slots.group_key())).then(count_of(slots.slots_directory()));
  auto txn = co_await execute<TxnResult>(slots.store(), read_of(std::move(query)), call);
  if (!txn) co_return fail(std::move(txn.error()));
  const auto row = result_at<RangeResult>(txn->results, 0);
  const auto taken = result_at<RangeResult>(txn->results, 1);
  if (!row || !taken) co_return unexpected_response();
  const auto budget = row->kvs.empty() ? std::nullopt : slots_from_json(row->kvs.front().value);
  co_return budget && !budget->paused && taken->count < budget->slots ? 1 : 0;
}

}  // namespace

Result<void> check_machine_id(const std::string& id) {
  if (id.empty() || id.size() > 128 || !is_alphanumeric_or(id, ".-_"))
    return fail(Errc::invalid_argument, "the machine id '" + id + "' must consist of 1 to 128 letters, digits, '.', '-' and '_'");
  return {};
}

Result<void> check_reboot_slots(std::uint64_t slots) {
  return slots <= 1000 ? Result<void>() : fail(Errc::invalid_argument, "a reboot group can have at most 1000 slots");
}

// --- Taking ---

/// The head of the queue gets a slot if one is free and the group is not paused.
class RebootLock::CountPolicy final : public SlotPolicy {
 public:
  CountPolicy(const RebootLock& lock, RebootRecord record) : lock_(lock), slots_(lock.slots_), record_(std::move(record)) {}

  Task<Result<RebootHolding>> take(Call call) {
    const Result<Guard> guard = co_await slots_.take(record_.machine, *this, call);
    if (guard) {
      const RebootHolding holding{*guard, held_ ? held_->record : record_};
      co_return holding;
    }
    if (held_) co_return fail(slots_.error_of_holder(guard.error()));
    if (!waiter_) co_return fail(guard.error());
    Error error = co_await waiter_->explain(guard.error(), call);
    co_return fail(std::move(error));
  }

  Task<Result<std::optional<HeldSlot>>> read(Entered& queued, Call call) override {
    held_.reset();
    const bool was_head = waiter_.has_value();
    if (queued.place && !was_head) {
      waiter_.emplace(queued.place, WaitQueue{slots_.queue_directory(), std::bind_front(reboot_turns, slots_)});
      if (const auto before = result_at<RangeResult>(queued.reads, 0); !before || before->count > 0) {
        const Result<bool> is_head = co_await await_turn(queued.place, slots_.queue_directory(), 1, call);
        if (!is_head) co_return fail(is_head.error());
      }
    }
    Result<RebootView> seen = co_await look(lock_, Waiters::omitted, call);
    if (const auto going = may_go_on(slots_.store(), call); was_head && !seen && !going) co_return fail(going.error());
    if (!seen) co_return fail(seen.error());
    view_ = std::move(*seen);
    held_ = slot_of(view_, record_.machine);
    if (!held_) co_return std::nullopt;
    ++held_->record.taken_again;
    const HeldSlot held{held_->guard, to_json(held_->record)};
    co_return held;
  }

  Task<Result<std::optional<PlaceRequest>>> queue_entry(Call call) override {
    if (view_.budget_mod.is_zero()) {
      const Result<bool> made = co_await lock_.change(Change{}, call);
      if (!made) co_return fail(made.error());
    }
    record_.at_millis = slots_.store().wall_millis();
    Record seat;
    seat.owner = record_.host;
    seat.note = record_.reason;
    seat.at_millis = record_.at_millis;
    PlaceRequest request;
    request.directory = slots_.queue_directory();
    request.value = to_json(seat);
    request.insists = true;
    // A machine that queued with a slot would wait for its own reboot.
    request.when.push_back(Compare::missing(slots_.machine_key(record_.machine)));
    request.reads.emplace_back(count_of(slots_.queue_directory()));
    co_return request;
  }

  Task<Result<std::optional<SlotOffer>>> offer(PlacePtr place, Call call) override {
    if (const auto number = free_slot(slots_, view_)) {
      const SlotOffer made{*number, to_json(record_), view_.revision, view_.budget_mod};
      co_return made;
    }
    if (const auto going = may_go_on(slots_.store(), call); !going) co_return fail(going.error());
    Waiting waiting(slots_.store(), call, place->lease());
    WatchOptions releases{.keys = Keys::prefix(slots_.slots_directory()), .from = view_.revision.next(), .keys_only = true};
    releases.no_put = true;
    waiting.on_events(std::move(releases));
    waiting.on_events({.keys = Keys::one(slots_.group_key()), .from = view_.revision.next(), .keys_only = true});
    const Result<bool> changed = co_await waiting.wait();
    if (!changed) co_return fail(changed.error());
    co_return std::nullopt;
  }

 private:
  const RebootLock& lock_;
  const RebootSlots& slots_;
  RebootRecord record_;
  RebootView view_;
  std::optional<RebootHolding> held_;
  std::optional<Waiter> waiter_;
};

Task<Result<RebootHolding>> RebootLock::take(RebootLock self, std::string reason, std::int64_t deadline_millis, Call call) {
  CountPolicy policy(self, {self.machine_.id, self.machine_.boot, self.machine_.host, std::move(reason), 0, deadline_millis});
  Result<RebootHolding> holding = co_await policy.take(call);
  co_return holding;
}

// --- Looking and giving back ---

Task<Result<RebootView>> RebootLock::look(RebootLock self, Waiters waiters, Call call) {
  Txn query;
  query.then(row_of(self.slots_.group_key()));
  query.then(rows_of(self.slots_.slots_directory()));
  if (waiters == Waiters::listed) query.then(rows_of(self.slots_.queue_directory()));
  auto txn = co_await execute<TxnResult>(self.slots_.store(), read_of(std::move(query)), call);
  if (!txn) co_return fail(std::move(txn.error()));
  const auto budget = result_at<RangeResult>(txn->results, 0);
  const auto slots = result_at<RangeResult>(txn->results, 1);
  const auto queue = waiters == Waiters::listed ? result_at<RangeResult>(txn->results, 2) : RangeResult();
  if (!budget || !slots || !queue) co_return unexpected_response();
  RebootView view;
  view.revision = txn->header.revision;
  view.budget.slots = self.initial_slots_;
  if (!budget->kvs.empty()) {
    const auto record = slots_from_json(budget->kvs.front().value);
    if (!record) co_return fail(Errc::malformed, "the reboot group's settings key does not contain a valid record");
    view.budget = *record;
    view.budget_mod = budget->kvs.front().mod_revision;
  }
  for (const KeyValue& kv : slots->kvs) {
    RebootHolding holding;
    holding.guard = Guard{kv.lease, kv.key, kv.create_revision};
    holding.record = reboot_from_json(kv.value).value_or(RebootRecord{});  // an unreadable one holds its slot all the same
    view.holders.push_back(std::move(holding));
  }
  view.waiters = seats_in(*queue);
  view.over_committed = view.holders.size() > view.budget.slots ? view.holders.size() - view.budget.slots : 0;
  co_return view;
}

Task<Result<std::optional<RebootHolding>>> RebootLock::find(RebootLock self, std::string machine, Call call) {
  if (machine == self.machine_.id) {
    Result<bool> undone = co_await self.slots_.settle(machine, call);
    if (!undone) co_return fail(std::move(undone.error()));
  }
  Result<RebootView> view = co_await look(self, Waiters::omitted, call);
  if (!view) co_return fail(std::move(view.error()));
  co_return slot_of(*view, machine);
}

Task<Result<bool>> RebootLock::give_back(RebootLock self, std::string machine, bool only_after_reboot, Call call) {
  Result<std::optional<RebootHolding>> found = co_await find(self, machine, call);
  if (!found) co_return fail(std::move(found.error()));
  if (!*found) co_return true;
  const RebootHolding holding = **found;
  if (only_after_reboot && holding.record.boot == self.machine_.boot)
    co_return fail(Errc::invalid_argument,
                   "the machine has not rebooted since it acquired the slot; evict the machine to release the slot anyway");
  Txn txn = self.slots_.release(machine, holding.guard.key, holding.token());
  Result<Reply> reply = co_await execute(self.slots_.store(), Write{std::move(txn), {}}, call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;  // if the compare did not hold somebody else gave that slot back
}

/// Makes the record if there is none.
Task<Result<bool>> RebootLock::change_budget(RebootLock self, Change change, Call call) {
  while (true) {
    auto row = co_await execute<RangeResult>(self.slots_.store(), newest(row_of(self.slots_.group_key())), call);
    if (!row) co_return fail(std::move(row.error()));
    SlotsRecord record;
    record.slots = self.initial_slots_;
    Compare unchanged = Compare::missing(self.slots_.group_key());
    if (!row->kvs.empty()) {
      if (!change.slots && !change.paused) co_return true;
      record = slots_from_json(row->kvs.front().value).value_or(record);
      unchanged = Compare::mod_revision_is(self.slots_.group_key(), row->kvs.front().mod_revision);
    }
    record.slots = change.slots.value_or(record.slots);
    record.paused = change.paused.value_or(record.paused);
    Txn txn;
    txn.when(std::move(unchanged)).then(PutOp{self.slots_.group_key(), to_json(record)});
    Result<Reply> written = co_await execute(self.slots_.store(), Write{std::move(txn), {}}, call);
    if (!written) co_return fail(std::move(written.error()));
    if (txn_succeeded(*written).value_or(false)) co_return true;
  }
}

}  // namespace conclave::recipes::core
