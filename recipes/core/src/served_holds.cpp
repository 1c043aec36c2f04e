#include "conclave/recipes_core/end_request.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/rw_lock.hpp"
#include "conclave/recipes_core/semaphore.hpp"
#include "conclave/recipes_core/served.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core::served {

namespace {

Queue queue_of(const HoldRequest& request) {
  const std::string directory = directory_of(request.kind, request.name);
  if (request.kind != kind::rw_lock) return {directory, directory};
  const RwLock lock(nullptr, {}, directory, {});
  return request.shared ? lock.readers() : lock.writers();
}

Semaphore semaphore_of(const Attempt& attempt, const HubPtr& hub, const HoldRequest& request) {
  return {hub, attempt.keeper(), key_of(kind::semaphore, request.name), request.note, request.slots};
}

/// Changes the mod revision of a place whose turn has come, if the caller's guards hold. Nobody withdraws it afterwards.
Task<Result<Guard>> confirm(Attempt attempt, Guard place) {
  Write write{PutOp{.key = place.key, .value = {}, .lease = attempt.lease, .ignore_value = true}, attempt.guards};
  write.guards.push_back(place);
  const Result<Reply> reply = co_await execute(*attempt.store, std::move(write), attempt.without_deadline());
  if (reply) co_return place;
  if (reply.error().code != Errc::fenced) co_return fail(reply.error());
  if (attempt.guards.empty()) co_return not_acquired({lease_lost, {}});
  const Result<Reply> ended =
      co_await end_request(attempt, Txn().when(Compare::mod_revision_is(place.key, place.create_revision)), place.key);
  if (!ended) co_return fail(ended.error());
  if (txn_succeeded(*ended).value_or(false)) co_return not_acquired(reply.error());
  // Another attempt may have confirmed it while the guards held.
  const auto own = co_await execute<RangeResult>(*attempt.store, newest(row_of(place.key)), attempt.without_deadline());
  if (!own) co_return fail(own.error());
  if (own->kvs.empty() || own->kvs[0].create_revision != place.create_revision) co_return not_acquired({lease_lost, {}});
  co_return place;
}

Task<Result<PlacePtr>> take_slots(Attempt attempt, HubPtr hub, HoldRequest request, Call call) {
  const Semaphore semaphore = semaphore_of(attempt, hub, request);
  auto taking = attempt.call.no_wait ? semaphore.try_acquire(request.weight, call) : semaphore.acquire(request.weight, call);
  const Result<Semaphore::Held> held = co_await std::move(taking);
  if (!held) co_return fail(held.error());
  if (!held->has_waited) co_return held->place;
  const Result<Guard> confirmed = co_await confirm(attempt, held->place->guard());
  co_return confirmed.transform([&](const Guard&) { return held->place; });
}

Task<Result<PlacePtr>> take_place(const Attempt& attempt, const HubPtr& hub, const HoldRequest& request) {
  const Call call = attempt.call.no_wait ? attempt.without_deadline() : attempt.call;
  if (request.kind == kind::semaphore) return take_slots(attempt, hub, request, call);
  Record record{attempt.owner, request.note, attempt.store->wall_millis(), 1, {}};
  if (request.kind == kind::election) record.value = request.value;
  if (attempt.call.no_wait) return take_if_free(hub, attempt.keeper(), queue_of(request), std::move(record), call);
  return take_turn(hub, attempt.keeper(), queue_of(request), std::move(record), true, call);
}

/// A condition under which no attempt can have reported the place as held. Nothing: it is held.
Task<Result<std::optional<Compare>>> proof_of_waiting(Attempt attempt, HoldRequest request, PlacePtr place, Revision modified) {
  const Call call = attempt.without_deadline();
  if (mutants::withdraw_held_place) co_return Compare::exists(place->key());
  if (request.kind == kind::semaphore) {
    if (modified != place->token()) co_return std::nullopt;
    const Result<bool> is_in =
        co_await Semaphore::is_let_in(semaphore_of(attempt, place->shared_hub(), request), place, request.weight, call);
    if (!is_in) co_return fail(is_in.error());
    if (!*is_in) co_return Compare::mod_revision_is(place->key(), modified);
    const Result<Guard> confirmed = co_await confirm(attempt, place->guard());
    if (!confirmed) co_return fail(confirmed.error());
    co_return std::nullopt;
  }
  RangeOp previous = rows_of(queue_of(request).before);
  previous.sort_order = SortOrder::descending;
  previous.max_create = place->token().prev();
  previous.limit = 1;
  if (previous.max_create.is_zero()) co_return std::nullopt;
  // Both in one read: another attempt may have withdrawn the place before its predecessors went.
  Read read;
  read.query = Txn().when(Compare::create_revision_is(place->key(), place->token())).then(std::move(previous));
  auto seen = co_await execute<TxnResult>(*attempt.store, std::move(read), call);
  if (!seen) co_return fail(seen.error());
  if (!seen->succeeded) co_return Compare::missing(place->key());
  const auto found = result_at<RangeResult>(seen->results, 0);
  if (!found) co_return unexpected_response();
  if (found->kvs.empty()) co_return std::nullopt;
  co_return Compare::create_revision_is(found->kvs[0].key, found->kvs[0].create_revision);
}

/// Ends a request that has stopped waiting because of `why`, unless its turn has come.
Task<Result<Guard>> withdraw(Attempt attempt, HubPtr hub, HoldRequest request, Errc why) {
  const std::string key = hub->served()->place;
  while (true) {
    const auto own = co_await execute<RangeResult>(*attempt.store, newest(row_of(key)), attempt.without_deadline());
    if (!own) co_return fail(own.error());
    Result<std::optional<Compare>> proof = Compare::missing(key);
    if (!own->kvs.empty()) {
      const Result<PlacePtr> place = adopt_place(hub, own->kvs[0], request.weight);
      if (!place) co_return fail(place.error());
      proof = co_await proof_of_waiting(attempt, request, *place, own->kvs[0].mod_revision);
      if (!proof) co_return fail(proof.error());
      if (!*proof) co_return (*place)->guard();
    }
    const Result<Reply> reply = co_await end_request(attempt, Txn().when(**proof), key);
    if (!reply) co_return fail(reply.error());
    if (txn_succeeded(*reply).value_or(false)) co_return not_acquired({why, {}});
  }
}

/// Leaves out the note and the value, which may be large.
Wait wait_of(const Hub& hub, const HoldRequest& request) {
  return {hub.served()->place, HoldRequest{request.kind, request.name, {}, request.shared, request.slots, request.weight}};
}

/// Apart from acquire(), whose frame every waiter keeps in memory. The arguments live in that frame.
Task<Result<Guard>> end_without_turn(const Attempt& attempt, const HubPtr& hub, const HoldRequest& request,
                                     const Result<PlacePtr>& place) {
  const Errc why = place ? deadline_passed : place.error().code;
  if (why == request_ended || why == Errc::fenced) co_return not_acquired({why, {}});
  Result<Guard> guard = fail(place ? Error{} : place.error());
  if (ends_wait(why)) guard = co_await withdraw(attempt, hub, request, why);
  if (!guard) attempt.note_failure(guard.error(), wait_of(*hub, request));
  co_return guard;
}

}  // namespace

bool is_earlier_hold(std::string_view kind, const std::string& name, const std::string& guard_key) {
  const bool has_one_holder = kind == kind::lock || kind == kind::election;
  return has_one_holder && guard_key.starts_with(directory_of(kind, name));
}

Task<Result<Guard>> acquire(Attempt attempt, HoldRequest request) {
  std::erase_if(attempt.guards, [&](const Guard& guard) { return is_earlier_hold(request.kind, request.name, guard.key); });
  const Result<HubPtr> hub = attempt.hub_for(queue_of(request).enter);
  if (!hub) co_return fail(hub.error());
  const Result<PlacePtr> place = co_await take_place(attempt, *hub, request);
  Result<Guard> guard;
  if (place && *place)
    guard = (*place)->guard();
  else
    guard = co_await end_without_turn(attempt, *hub, request, place);
  if (!guard || attempt.guards.empty()) co_return guard;
  co_return co_await confirm(attempt, *guard);
}

Task<Result<bool>> release(Attempt attempt, std::string directory, Guard guard) {
  if (!guard.key.starts_with(directory) || guard.create_revision.is_zero())
    co_return fail(Errc::invalid_argument, "the guard is of '" + guard.key + "', which is not under '" + directory + "'");
  const Result<Reply> reply =
      co_await end_request(attempt, Txn().when(Compare::create_revision_is(guard.key, guard.create_revision)), guard.key);
  if (!reply) co_return fail(reply.error());
  if (txn_succeeded(*reply).value_or(false)) co_return true;
  const auto receipts =
      co_await execute<RangeResult>(*attempt.store, newest(count_of(gone_key(guard.key))), attempt.without_deadline());
  if (!receipts) co_return fail(receipts.error());
  if (receipts->count == 0)
    co_return fail(Errc::fenced, "it was lost before this release: its lease ended, or its key was deleted");
  co_return true;
}

Task<Result<bool>> cancel(Attempt attempt, std::string directory) {
  const Result<HubPtr> hub = attempt.hub_for(directory);
  if (!hub) co_return fail(hub.error());
  Result<Reply> reply = co_await end_request(attempt, Txn(), (*hub)->served()->place);
  if (!reply) co_return fail(reply.error());
  auto* const txn = std::get_if<TxnResult>(&reply->body);
  co_return txn == nullptr || result_at<DeleteResult>(txn->results, 0).value_or(DeleteResult()).deleted > 0;
}

Task<Result<bool>> end_wait(Attempt attempt, Wait wait, KeyValue place, Compare condition) {
  // The write that claims items or takes a reboot slot deletes the place, so there its existence proves that nothing is held.
  Txn txn;
  txn.when(Compare::create_revision_is(place.key, place.create_revision)).when(std::move(condition));
  if (wait.hold) {
    const Result<PlacePtr> adopted = attempt.hub_for(queue_of(*wait.hold).enter).and_then([&](const HubPtr& hub) {
      return adopt_place(hub, place, wait.hold->weight);
    });
    if (!adopted) co_return fail(adopted.error());
    const auto proof = co_await proof_of_waiting(attempt, *wait.hold, *adopted, place.mod_revision);
    if (!proof) co_return fail(proof.error());
    if (!*proof) co_return true;
    txn.when(**proof);
  }
  const Result<Reply> reply = co_await end_request(attempt, std::move(txn), place.key);
  if (!reply) co_return fail(reply.error());
  co_return txn_succeeded(*reply).value_or(false);
}

}  // namespace conclave::recipes::core::served
