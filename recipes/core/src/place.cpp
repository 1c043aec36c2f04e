#include "conclave/recipes_core/place.hpp"

#include <algorithm>

#include "attempt_stamp.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/recipes_core/cached_view.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/record.hpp"
#include "conclave/recipes_core/work_queue.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

/// The keys of a place that weighs more than one, after the first.
std::string further_key(const std::string& key, std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return key + "+" + std::string(3 - std::min<std::size_t>(3, digits.size()), '0') + digits;
}

Txn take_of(const PlaceRequest& request, const std::vector<std::string>& keys, LeaseId lease) {
  const std::string& key = keys.front();
  Txn txn;
  txn.compares = request.when;
  for (const std::string& each : keys) txn.when(made_only_once(each));
  txn.success = request.reads;
  for (std::uint64_t number = 0; number < request.weight; ++number) {
    PutOp put;
    put.key = number == 0 ? key : further_key(key, number);
    put.value = number == 0 ? request.value : std::string();
    put.lease = lease;
    txn.then(std::move(put));
  }
  for (std::size_t i = 1; i < keys.size(); ++i) txn.then(PutOp{keys[i], request.value, lease});
  txn.failure = request.otherwise;
  return txn;
}

ComingTurnPtr coming_turn(const PlaceRequest& request, const std::string& key) {
  if (!request.turn) return nullptr;
  TurnOptions options = *request.turn;
  options.own_key = key;
  return std::make_shared<ComingTurn>(std::move(options));
}

Error expired() { return {unanswered, "the lease expired because no renewal reached the cluster; nothing was acquired"}; }

/// The text is part of the replicated rules, so it never changes.
bool is_full(const Error& error, const KeptLease& lease) {
  return error.code == Errc::too_large && error.context.starts_with("lease " + to_string(lease.id()) + " has ");
}

const Undo& undo_of(const PlaceRequest& request, std::size_t key) { return key == 0 ? request.undo : request.further[key - 1].undo; }

/// What the program is told if taking a place failed: never "unknown", because what may have come of it is being removed.
Error why_not(Error error, const Store& store, const Call& call, const KeptLease& lease) {
  if (call.stop->raised()) return may_go_on(store, call).error();
  if (lease.has_expired()) return expired();
  if (!lease.is_alive()) return {lease_lost, "the lease was lost while joining the wait queue; nothing was acquired"};
  if (error.certainty() == Certainty::unknown || error.code == Errc::not_sent)
    return out_of_time(store, "no response before the timeout: " + error.message() + "; nothing was acquired");
  return error;
}

Entered entered_of(const HubPtr& hub, const KeptLeasePtr& lease, std::vector<std::string> keys, const PlaceRequest& request,
                   Reply reply) {
  Entered entered;
  entered.revision = reply.header.revision;
  const bool succeeded = txn_succeeded(reply).value_or(false);
  for (std::size_t i = 0; succeeded && i < keys.size(); ++i) {
    const auto place = std::make_shared<Place>(hub, lease, std::move(keys[i]), entered.revision, request.value);
    place->set_undo(undo_of(request, i));
    (i == 0 ? entered.place : entered.further.emplace_back()) = place;
  }
  auto* txn = std::get_if<TxnResult>(&reply.body);
  if (txn == nullptr) return entered;
  if (succeeded)
    txn->results.erase(txn->results.begin() + static_cast<std::ptrdiff_t>(std::min(request.reads.size(), txn->results.size())),
                       txn->results.end());
  entered.reads = std::move(txn->results);
  return entered;
}

/// The last two reads of a served write that has failed are the request's place and its receipt.
Result<Entered> earlier_attempt_in(const HubPtr& hub, Entered entered, std::uint64_t weight, bool is_claim) {
  if (entered.reads.size() < 2) return fail(Errc::unknown_outcome, "the response was lost");
  const auto last = entered.reads.end() - 2;
  const std::vector<KeyValue> own = std::get<RangeResult>(last[0].body).kvs;
  if (!std::get<RangeResult>(last[1].body).kvs.empty()) return fail(request_ended, "this request_id has ended; use a new one");
  entered.reads.erase(last, entered.reads.end());
  if (is_claim || own.empty()) return entered;
  entered.reads.clear();
  CONCLAVE_RARE_BRANCH("recipes: a served attempt adopts the place of another");
  entered.is_repeat = true;
  return adopt_place(hub, own[0], weight).transform([&](PlacePtr place) {
    entered.place = std::move(place);
    return entered;
  });
}

/// Sends the write that makes a served place. If it finds the place, it records this attempt as the latest instead.
Task<Result<Reply>> make_or_find_place(const HubPtr& hub, const Write& write, const Call& call) {
  Store& store = hub->store();
  const ServedRequest& served = *hub->served();
  if (!served.place.starts_with(key_of(kind::partition, ""))) {  // a member of a group has no timeout
    const PutOp stamp{repeat_key(served.place), with_stamp("{}", store.now(), call.deadline), served.lease};
    Txn if_changed;  // so that repeats without a timeout add nothing to the history
    if_changed.when(Compare::value_is(stamp.key, stamp.value)).otherwise(stamp);
    Txn if_found;
    if_found.when(Compare::exists(served.place)).then(std::move(if_changed));
    Write stamping = write;
    std::get<Txn>(stamping.body).otherwise(std::move(if_found));
    Result<Reply> reply = co_await execute(store, std::move(stamping), call);
    auto* const txn = reply ? std::get_if<TxnResult>(&reply->body) : nullptr;
    if (txn != nullptr && !txn->succeeded && !txn->results.empty()) txn->results.pop_back();
    // A full quota or lease must not keep a repeat from finding its hold.
    if (reply || (reply.error().code != Errc::no_space && reply.error().code != Errc::too_large)) co_return reply;
  }
  co_return co_await execute(store, write, call);
}

/// A claim of items ends the request: it replaces the request's place by a receipt that lists the claims.
Task<Result<Entered>> enter_served(HubPtr hub, PlaceRequest request, Call call) {
  Store& store = hub->store();
  const ServedRequest& served = *hub->served();
  std::vector<std::string> keys(1, request.directory + served.name);
  for (const PlaceRequest::Further& further : request.further) keys.push_back(further.directory + served.name);
  const bool is_claim = keys.front() != served.place;
  Result<LeaseId> lease = served.lease;
  if (is_claim && served.hold_for > milliseconds::zero()) {
    lease = co_await grant_delay(store, served.hold_for, held_items_owner, call);
    if (!lease) co_return fail(lease.error());
  }
  if (!is_claim) request.value = with_stamp(std::move(request.value), store.now(), call.deadline);
  Txn txn = take_of(request, keys, *lease);
  txn.when(is_claim ? made_only_once(served.place) : Compare::missing(served.place));
  txn.otherwise(row_of(served.place)).otherwise(row_of(gone_key(served.place)));
  if (is_claim) txn.then(DeleteOp{Keys::one(served.place), false}).then(DeleteOp{Keys::one(repeat_key(served.place)), false});
  PutOp receipt{gone_key(served.place), {}};
  for (const std::string& key : keys) receipt.value += key + "\n";
  const Write write{std::move(txn), is_claim ? served.guards : std::vector<Guard>()};
  auto writing =
      is_claim ? served.receipts->write(store, write, receipt, Receipts::Need::required, call) : make_or_find_place(hub, write, call);
  Result<Reply> reply = co_await std::move(writing);
  if (!reply) co_return fail(std::move(reply.error()));
  Entered entered = entered_of(hub, std::make_shared<KeptLease>(store, *lease), std::move(keys), request, std::move(*reply));
  if (entered.place) co_return entered;
  if (*lease != served.lease) store.submit(Write{Write::LeaseRevoke{*lease}, {}}, call.deadline, [](const Result<Reply>&) {});
  co_return earlier_attempt_in(hub, std::move(entered), request.weight, is_claim);
}

}  // namespace

Task<Result<Entered>> enter(HubPtr hub, std::shared_ptr<Keeper> keeper, PlaceRequest request, Call call) {
  if (hub->served()) co_return co_await enter_served(hub, std::move(request), call);
  Store& store = hub->store();
  while (true) {
    Result<KeptLeasePtr> granted = co_await keeper->lease(call);
    if (!granted) co_return fail(std::move(granted.error()));
    const KeptLeasePtr lease = *granted;
    std::vector<std::string> keys;
    keys.push_back(request.directory + lease->unique_name());
    for (const PlaceRequest::Further& further : request.further) keys.push_back(further.directory + lease->unique_name());
    const Call under_lease{.deadline = call.deadline, .reserve = call.reserve};
    const Subscription on_stop = call.stop->on_raise([stop = under_lease.stop] { stop->raise(); });
    const Subscription on_lost = lease->lost().on_raise([stop = under_lease.stop] { stop->raise(); });
    if (call.stop->raised()) co_return fail(may_go_on(store, call).error());
    const Subscription delay = request.undo ? hub->delay_close() : Subscription();
    const ComingTurnPtr turn = coming_turn(request, keys.front());
    Write take{take_of(request, keys, lease->id()), {}};
    Task<Result<Reply>> reply_task =
        turn ? execute(store, std::move(take), under_lease, turn) : execute(store, std::move(take), under_lease);
    Result<Reply> reply = co_await std::move(reply_task);
    if (reply) {
      Entered entered = entered_of(hub, lease, std::move(keys), request, std::move(*reply));
      if (entered.place) entered.turn = turn;
      if (!entered.place || entered.place->is_kept()) co_return entered;
      for (const PlacePtr& further : entered.further) further->mark_unused();
      co_return fail(why_wait_failed(*entered.place, {lease_lost, "the lease was lost while joining the wait queue; nothing was acquired"}));
    }
    if (reply.error().code == Errc::lease_not_found) {
      lease->declare_lost();
      continue;
    }
    if (is_full(reply.error(), *lease)) {
      keeper->retire(lease);
      continue;
    }
    if (reply.error().certainty() == Certainty::unknown) {
      keeper->retire(lease);
      CONCLAVE_RARE_BRANCH("recipes: a place with an unknown outcome is removed");
      for (std::size_t i = 0; i < keys.size() && !mutants::leave_place_behind; ++i)
        hub->remove({keys[i], lease, true, true, undo_of(request, i)});
      if (request.insists && lease->is_alive() && may_go_on(store, call) && !store.is_closed()) continue;
    }
    co_return fail(why_not(std::move(reply.error()), store, call, *lease));
  }
}

Result<PlacePtr> adopt_place(const HubPtr& hub, const KeyValue& kv, std::uint64_t weight) {
  if (record_from_json(kv.value).weight != weight) return fail(Errc::invalid_argument, "this request_id is in use with another weight");
  return std::make_shared<Place>(hub, std::make_shared<KeptLease>(hub->store(), kv.lease), kv.key, kv.create_revision, kv.value);
}

Error why_wait_failed(Place& place, Error error) {
  place.mark_unused();
  if (error.code != lease_lost) return error;
  const KeptLease& lease = *place.lease();
  if (lease.has_expired()) return expired();
  // A closing client gives up its leases, and may hear that their keys are gone before its waits are ended.
  const bool is_given_up = !lease.is_alive() && !lease.lost().raised();
  return is_given_up ? Error{Errc::shutting_down, "the client is closed"} : error;
}

Task<Result<Listing>> list_prefix(Store& store, std::string prefix, Call call) {
  Listing listing;
  RangeOp page;
  page.keys = Keys::prefix(prefix);
  page.limit_bytes = std::uint64_t{1} << 20U;
  while (true) {
    auto range = co_await execute<RangeResult>(store, newest(page), call);
    if (!range) co_return fail(std::move(range.error()));
    if (page.at.is_zero()) page.at = listing.revision = range->header.revision;
    std::move(range->kvs.begin(), range->kvs.end(), std::back_inserter(listing.kvs));
    if (!range->more) co_return listing;
    page.keys = rest_of_prefix(std::move(range->next_key), prefix);
  }
}

Task<Result<bool>> await_turn(PlacePtr place, std::string prefix, std::uint64_t places, Call call) {
  Store& store = place->hub().store();
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  Waiting waiting(store, call, place->lease());
  waiting.on_turn({std::move(prefix), place->key(), places});
  Result<bool> turn = co_await waiting.wait();
  if (turn && !place->is_kept()) co_return fail(lease_lost, "the lease was lost while waiting; nothing was acquired");
  co_return turn;
}

Task<Result<bool>> await_turn(PlacePtr place, ComingTurnPtr turn, Call call) {
  Store& store = place->hub().store();
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  Waiting waiting(store, call, place->lease(), std::move(turn));
  Result<bool> come = co_await waiting.wait();
  if (come && !place->is_kept()) co_return fail(lease_lost, "the lease was lost while waiting; nothing was acquired");
  co_return come;
}

RangeOp count_of(std::string prefix) {
  RangeOp op;
  op.keys = Keys::prefix(std::move(prefix));
  op.count_only = true;
  return op;
}
RangeOp rows_of(std::string prefix) {
  RangeOp op;
  op.keys = Keys::prefix(std::move(prefix));
  op.sort_target = SortTarget::create;
  return op;
}
RangeOp row_of(std::string key) {
  RangeOp op;
  op.keys = Keys::one(std::move(key));
  return op;
}
Compare no_key_under(std::string prefix) {
  return {Keys::prefix(std::move(prefix)), Compare::Target::existence, Compare::Relation::equal, 0, {}};
}
Request newest(RangeOp op) { return Read{std::move(op), Consistency::linearizable, {}, {}, {}}; }

}  // namespace conclave::recipes::core
