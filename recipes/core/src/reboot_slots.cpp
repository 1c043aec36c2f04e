#include "conclave/recipes_core/reboot_slots.hpp"

#include <algorithm>

#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration undo_pause = milliseconds(500);

DeleteOp erase(std::string key) { return {Keys::one(std::move(key)), false}; }

/// One write turns the place in the queue into a slot. The place guards it, so the write also confirms the turn.
Write grant_write(const RebootSlots& slots, const std::string& machine, const Place& place, const SlotOffer& offer) {
  const std::string slot = slots.slot_key(offer.number);
  Txn txn = offer.with;
  txn.when({Keys::prefix(slots.slots_directory()), Compare::Target::create, Compare::Relation::less, offer.seen.value() + 1, {}});
  if (!mutants::give_slot_unseen) txn.when(Compare::mod_revision_is(slots.group_key(), offer.settings));
  txn.when(Compare::missing(slot)).when(Compare::missing(slots.machine_key(machine)));
  txn.then(PutOp{slot, offer.record}).then(PutOp{slots.machine_key(machine), slot}).then(erase(place.key()));
  Write write{std::move(txn), {place.guard()}};
  if (const auto& served = place.shared_hub()->served()) write.guards.append_range(served->guards);
  return write;
}

/// Takes back a grant whose outcome is unknown. Either branch deletes the place, so the grant cannot succeed afterwards.
Detached undo_grant(PlacePtr place, std::string slot, std::string machine_key, SlotOffer offer) {
  Hub& hub = place->hub();
  hub.begin_undo(machine_key);
  Txn txn;
  txn.when(Compare::value_is(slot, offer.record)).then(erase(slot)).then(erase(machine_key));
  for (Op& op : offer.undo) txn.then(std::move(op));
  txn.then(erase(place->key())).otherwise(erase(place->key()));
  (void)co_await write_until_known(hub.store(), Write{std::move(txn), {}}, undo_pause);
  hub.end_undo(machine_key);
}

/// Another process of the machine may be about to take this slot back. The new record makes its undo_grant() fail.
/// Returns nothing if the slot is gone.
Task<Result<std::optional<Guard>>> keep_slot(Store& store, HeldSlot held, Call call) {
  Txn txn;
  txn.when(Compare::create_revision_is(held.guard.key, held.guard.create_revision)).then(PutOp{held.guard.key, held.record});
  const Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, call);
  if (!reply) co_return fail(reply.error());
  if (!txn_succeeded(*reply).value_or(false)) co_return std::nullopt;
  co_return held.guard;
}

}  // namespace

std::string RebootSlots::slot_key(std::uint64_t number) const {
  const std::string digits = std::to_string(number);
  return slots_directory() + std::string(3 - std::min<std::size_t>(3, digits.size()), '0') + digits;
}

Error RebootSlots::error_of_holder(Error error) const {
  if (error.certainty() == Certainty::definite) return error;
  return out_of_time(store(), "no response before the timeout: " + error.message() + "; the machine may still hold its slot");
}

Txn RebootSlots::release(const std::string& machine, const std::string& slot, Revision token) const {
  Txn txn;
  txn.when(Compare::create_revision_is(slot, token)).then(erase(slot)).then(erase(machine_key(machine)));
  return txn;
}

Task<Result<Guard>> RebootSlots::run_take(RebootSlots self, std::string machine, SlotPolicy& policy, Call call) {
  const Result<bool> settled = co_await self.settle(machine, call);
  if (!settled) co_return fail(settled.error());
  Entered queued;
  while (true) {
    const Result<std::optional<HeldSlot>> held = co_await policy.read(queued, call);
    if (!held) co_return fail(held.error());
    if (*held || queued.place) {
      auto taking = *held ? keep_slot(self.store(), **held, call) : self.grant(machine, queued.place, policy, call);
      const Result<std::optional<Guard>> slot = co_await std::move(taking);
      if (!slot) co_return fail(slot.error());
      if (*slot) co_return **slot;
      continue;
    }
    Result<std::optional<PlaceRequest>> entry = co_await policy.queue_entry(call);
    if (!entry) co_return fail(entry.error());
    if (!*entry) continue;
    Result<Entered> entered = co_await enter(self.hub_, self.hub_->keeper(self.keeper_), std::move(**entry), call);
    if (!entered) co_return fail(entered.error());
    if (!entered->place) co_return fail(unanswered, "another request of this machine has just taken a slot");
    queued = std::move(*entered);
  }
}

/// Returns nothing if the group must be read again.
Task<Result<std::optional<Guard>>> RebootSlots::grant(std::string machine, PlacePtr place, SlotPolicy& policy, Call call) const {
  const Result<std::optional<SlotOffer>> decided = co_await policy.offer(place, call);
  if (!decided) co_return fail(decided.error());
  if (!*decided) co_return std::nullopt;
  const SlotOffer& offer = **decided;
  call.deadline = std::min(call.deadline, offer.expires);
  const Subscription delay = hub_->delay_close();
  const Result<Reply> reply = co_await execute(store(), grant_write(*this, machine, *place, offer), call);
  if (!reply) {
    if (reply.error().code == Errc::fenced && (!hub_->served() || hub_->served()->guards.empty()))
      co_return fail(lease_lost, "the waiter's key was deleted from the wait queue; nothing was acquired");
    if (reply.error().certainty() == Certainty::definite) co_return fail(reply.error());
    // Another attempt of a served request may have reported the slot.
    if (!hub_->served()) undo_grant(place, slot_key(offer.number), machine_key(machine), offer);
    if (call.stop->raised()) co_return fail(Errc::cancelled, "the caller cancelled the wait; nothing was acquired");
    co_return fail(out_of_time(store(), "no response before the timeout: " + reply.error().message() + "; nothing was acquired"));
  }
  if (!txn_succeeded(*reply).value_or(false)) {
    if (const Result<void> goes_on = policy.on_conflict(); !goes_on) co_return fail(goes_on.error());
    co_return std::nullopt;
  }
  place->mark_left();
  const Guard guard{LeaseId{}, slot_key(offer.number), reply->header.revision};
  co_return guard;
}

Task<Result<bool>> RebootSlots::await_undo(HubPtr hub, std::string machine_key, Call call) {
  while (hub->is_undoing(machine_key)) {
    Waiting waiting(hub->store(), call);
    const Subscription on_undone = hub->on_undone([promise = waiting.promise()] { promise->set(true); });
    Result<bool> undone = co_await waiting.wait();
    if (!undone) co_return undone;
  }
  co_return true;
}

}  // namespace conclave::recipes::core
