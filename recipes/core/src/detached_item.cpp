#include "conclave/recipes_core/queue_transaction.hpp"
#include "conclave/recipes_core/record.hpp"
#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

/// Without compares: once the guard held it was done.
Task<Result<bool>> settle_claim(Store& store, Txn txn, Guard claim, Call call) {
  Result<Reply> reply = co_await execute(store, Write{std::move(txn), {std::move(claim)}}, with_reserve(call, Reserve::all));
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

Error no_claim(const QueueKeys& keys, const Guard& claim) {
  return {Errc::invalid_argument, "'" + claim.key + "' is not a claim on an item of the queue '" + keys.directory + "'"};
}

}  // namespace

std::string item_of_claim(const QueueKeys& keys, const std::string& key) {
  if (!key.starts_with(keys.claims())) return {};
  const std::string rest = key.substr(keys.claims().size());
  const std::size_t slash = rest.find('/');
  if (slash == std::string::npos || slash + 1 == rest.size()) return {};
  std::string id = rest.substr(0, slash);
  return check_item_id(id) ? id : std::string();
}

Txn acknowledgement_of(const QueueKeys& keys, const std::string& id, const std::string& claim_key, std::vector<Op> with) {
  Txn txn = all_or_nothing(std::move(with));
  for (std::string key : {keys.item(id), keys.held_item(id), claim_key}) txn.then(DeleteOp{Keys::one(std::move(key)), false});
  return txn;
}

Task<Result<Guard>> WorkQueue::detach(TakenItemPtr item, milliseconds ttl, Call call) {
  if (!item->is_held()) co_return fail(Errc::fenced, "this consumer no longer holds the item");
  if (!item->writes.empty())
    co_return fail(Errc::invalid_argument, "the item cannot be detached, because it would be acknowledged without its writes");
  call.reserve = Reserve::all;
  Store& store = item->claim()->hub().store();
  Write::LeaseGrant body{LeaseId{}, client::clamp_span(ttl), "item " + item->record().item, "a detached item"};
  Result<Reply> granted = co_await execute(store, Write{std::move(body), {}}, call);
  if (!granted) co_return fail(std::move(granted.error()));
  const auto* lease = std::get_if<LeaseGranted>(&granted->body);
  if (lease == nullptr) co_return fail(Errc::not_sent, "the response to the lease grant was lost; nothing was changed, so retry");
  const Subscription postponed = item->claim()->postpone_loss();
  Guard guard = item->claim()->guard();
  PutOp moved;
  moved.key = guard.key;
  moved.ignore_value = true;
  moved.lease = lease->id;
  Result<Reply> done = co_await execute(store, Write{std::move(moved), {guard}}, std::move(call));
  if (!done && done.error().certainty() == Certainty::unknown) {  // the caller has no guard, so it goes back under either lease
    item->doubt = TakenItem::Doubt::given_back;
    start(Place::leave(item->claim(), Call{store.now() + seconds(5)}), [](const Result<bool>&) {});
  }
  if (!done) co_return fail(std::move(done.error()));
  item->settle();
  guard.lease = lease->id;
  co_return guard;
}

Task<Result<bool>> acknowledge_claim(HubPtr hub, QueueKeys keys, Guard claim, Call call) {
  const std::string id = item_of_claim(keys, claim.key);
  if (id.empty()) co_return fail(no_claim(keys, claim));
  Txn txn = acknowledgement_of(keys, id, claim.key, {});
  Result<bool> settled = co_await settle_claim(hub->store(), std::move(txn), claim, call);
  if (settled || settled.error().code != Errc::fenced) co_return settled;
  // The guard may have passed through other programs, so any call may be a repeat.
  const Result<Revision> found =
      co_await find_acknowledgement(hub->store(), std::move(keys), std::move(claim), settled.error(), std::move(call));
  co_return found.transform([](Revision) { return true; });
}

Task<Result<Txn>> rejection_of_claim(Store& store, QueueKeys keys, Guard claim, milliseconds delay, std::optional<std::string> why,
                                Call call) {
  const std::string id = item_of_claim(keys, claim.key);
  if (id.empty()) co_return fail(no_claim(keys, claim));
  Result<Reply> reply = co_await execute(store, newest(row_of(keys.held_item(id))), call);
  if (!reply) co_return fail(std::move(reply.error()));
  const auto* range = std::get_if<RangeResult>(&reply->body);
  if (range == nullptr || range->kvs.empty()) co_return fail(Errc::fenced, "this consumer no longer holds the item");
  auto record = item_from_json(range->kvs.front().value);
  if (!record || record->item != id)
    co_return fail(Errc::invalid_argument, "the claimed key with this id does not contain a valid queue item");
  record->error = why.value_or("");
  if (!why && record->attempts > 0) --record->attempts;
  co_return co_await rejection_of(store, keys, std::move(*record), claim.key, delay, call);
}

Task<Result<bool>> reject_claim(HubPtr hub, QueueKeys keys, Guard claim, milliseconds delay, std::optional<std::string> why,
                                Call call) {
  Result<Txn> txn = co_await rejection_of_claim(hub->store(), keys, claim, delay, std::move(why), call);
  Result<bool> settled = txn ? Result<bool>(true) : Result<bool>(fail(txn.error()));
  if (txn) {
    settled = co_await settle_claim(hub->store(), std::move(*txn), claim, call);
  }
  if (settled || settled.error().code != Errc::fenced) co_return settled;
  const Result<Revision> found = co_await find_rejection(hub->store(), std::move(keys), std::move(claim), settled.error(), std::move(call));
  co_return found.transform([](Revision) { return true; });
}

Task<Result<Txn>> rejection_of(Store& store, QueueKeys keys, ItemRecord record, std::string claim_key, milliseconds delay,
                               Call call) {
  if (delay > delay_max) co_return fail(Errc::invalid_argument, "the delay must be at most 24 hours");
  record.claim.clear();
  Txn txn;
  if (delay <= milliseconds::zero() || record.attempts >= record.attempts_max) {
    txn.then(put_back(keys, record)).then(DeleteOp{Keys::one(keys.held_item(record.item)), false});
  } else {
    Result<LeaseId> lease = co_await grant_delay(store, delay, "delay of " + record.item, with_reserve(call, Reserve::half));
    if (!lease) co_return fail(std::move(lease.error()));
    PutOp held{keys.held_item(record.item), to_json(record)};
    PutOp mark{keys.delay(record.item), {}, *lease};
    txn.then(std::move(held)).then(std::move(mark));
  }
  txn.then(DeleteOp{Keys::one(std::move(claim_key)), false});
  co_return txn;
}

}  // namespace conclave::recipes::core
