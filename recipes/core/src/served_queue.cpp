#include <deque>
#include <sstream>

#include "conclave/base/limits.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/recipes_core/end_request.hpp"
#include "conclave/recipes_core/queue_transaction.hpp"
#include "conclave/recipes_core/run_together.hpp"
#include "conclave/recipes_core/served.hpp"

namespace conclave::recipes::core::served {

namespace {

/// Claims are named after the caller's lease, and have another if the take had `hold_for`.
bool has_own_lease(const Guard& claim) {
  return !claim.key.substr(claim.key.rfind('/') + 1).starts_with(to_string(claim.lease) + "-");
}

/// Those items of a receipt that are still held.
Task<Result<std::vector<Item>>> items_of_receipt(Attempt attempt, QueueKeys keys, std::string receipt) {
  std::vector<Item> items;
  std::istringstream lines(receipt);
  for (std::string key; std::getline(lines, key);) {
    const std::string id = item_of_claim(keys, key);
    Read read;
    read.query = Txn().then(row_of(key)).then(row_of(keys.held_item(id))).then(row_of(keys.item(id)));
    auto found = co_await execute<TxnResult>(*attempt.store, std::move(read), attempt.without_deadline());
    if (!found) co_return fail(found.error());
    std::vector<KeyValue> rows;
    for (OpResult& result : found->results) std::ranges::move(std::get<RangeResult>(result.body).kvs, std::back_inserter(rows));
    const auto record = rows.size() == 3 ? item_from_json(rows[1].value) : std::nullopt;
    if (record) items.push_back({*record, std::move(rows[2].value), {rows[0].lease, key, rows[0].create_revision}});
  }
  if (items.empty())
    co_return fail(request_ended, "nothing was taken: this request_id has timed out, or its items are gone; use a new one");
  co_return items;
}

/// Ends a take that has found nothing, unless another attempt has.
Task<Result<std::vector<Item>>> end_take(Attempt attempt, QueueKeys keys, std::string place, Errc why) {
  Txn txn;
  txn.when(made_only_once(place)).otherwise(row_of(gone_key(place)));
  Result<Reply> reply = co_await end_request(attempt, std::move(txn), place);
  if (!reply) co_return fail(reply.error());
  if (txn_succeeded(*reply).value_or(false)) {
    if (why == Errc::fenced) co_return not_acquired({why, {}});
    if (why == lease_lost) co_return fail(request_ended, "nothing was taken: the lease ended while waiting");
    co_return std::vector<Item>();
  }
  auto* const result = std::get_if<TxnResult>(&reply->body);
  if (result == nullptr) co_return fail(Errc::unknown_outcome, "the response was lost");
  CONCLAVE_RARE_BRANCH("recipes: a served take finds the receipt of another attempt");
  const std::string receipt = std::get<RangeResult>(result->results.at(0).body).kvs.at(0).value;
  co_return co_await items_of_receipt(attempt, keys, receipt);
}

/// The receipt of an item that was not pushed because the queue had its id. That of an item that was pushed is empty.
constexpr std::string_view duplicate_receipt = "duplicate";

/// Corrects `pushed` for the items that an earlier attempt has pushed.
Task<Result<std::vector<Pushed>>> read_receipts(Attempt attempt, const std::vector<PushRequest>& items,
                                                std::vector<Pushed> pushed) {
  for (std::size_t next = 0; next < items.size();) {
    Txn txn;
    std::vector<std::size_t> asked;
    for (; next < items.size() && asked.size() < limits::txn_ops_min; ++next) {
      if (pushed[next].is_new) continue;
      txn.then(row_of(items[next].receipt->key));
      asked.push_back(next);
    }
    if (asked.empty()) break;
    auto found = co_await execute<TxnResult>(*attempt.store, Read{std::move(txn)}, attempt.call);
    if (!found) co_return fail(Errc::unknown_outcome, found.error().message());
    for (std::size_t at = 0; at < asked.size(); ++at) {
      const RangeResult receipt = result_at<RangeResult>(found->results, at).value_or(RangeResult());
      pushed[asked[at]].is_new = !receipt.kvs.empty() && receipt.kvs[0].value.empty();
    }
  }
  co_return pushed;
}

/// An item that was not pushed because the queue had its id must not be pushed by a repeat either.
Task<Result<std::vector<Pushed>>> note_duplicates(Attempt attempt, const std::vector<PushRequest>& items,
                                                  std::vector<Pushed> pushed) {
  for (std::size_t next = 0; next < items.size();) {
    Txn txn;
    for (; next < items.size() && txn.success.size() < limits::txn_ops_min / 2; ++next) {
      if (pushed[next].is_new) continue;
      PutOp receipt = *items[next].receipt;
      receipt.value = duplicate_receipt;
      txn.then(Txn().when(Compare::missing(receipt.key)).then(receipt));
    }
    if (txn.success.empty()) break;
    const Result<Reply> reply = co_await execute(*attempt.store, Write{std::move(txn), {}}, attempt.call);
    if (!reply && reply.error().code == Errc::lease_not_found) attempt.receipts->forget();
    if (!reply && reply.error().code != Errc::no_space) co_return fail(Errc::unknown_outcome, reply.error().message());
  }
  co_return co_await read_receipts(attempt, items, std::move(pushed));
}

/// A push that is fenced now may have been done while its guard held. Its items were written in order.
Task<Result<std::vector<Pushed>>> earlier_push(Attempt attempt, const std::vector<PushRequest>& items, Error fenced) {
  const auto last = co_await execute<RangeResult>(*attempt.store, newest(row_of(items.back().receipt->key)), attempt.call);
  if (!last || last->kvs.empty()) co_return fail(last ? fenced : last.error());
  std::vector<Pushed> pushed;
  pushed.reserve(items.size());
  for (const PushRequest& item : items) pushed.push_back({item.id, false});
  co_return co_await read_receipts(attempt, items, std::move(pushed));
}

std::string receipt_text(const Settlement& how) {
  return how.kind == Settlement::Kind::acknowledge ? "acknowledged " + std::to_string(how.digest) : "returned";
}

Task<Result<Response<LeaseInfo>>> read_lease(const Attempt& attempt, LeaseId lease) {
  Read read;
  read.query = Read::LeaseTimeToLive{lease, false};
  return execute<LeaseInfo>(*attempt.store, std::move(read), attempt.without_deadline());
}

Task<Result<bool>> extend(Attempt attempt, Guard claim) {
  if (!has_own_lease(claim))
    co_return fail(Errc::invalid_argument,
                   "the item was taken without hold_for_ms, so it is held as long as its lease is kept alive");
  Write write{Write::LeaseRenew{std::vector(1, claim.lease)}, {}};
  Result<Reply> reply = co_await execute(*attempt.store, std::move(write), attempt.call);
  if (!reply) co_return fail(reply.error());
  Read check;
  check.query = count_of(claim.key);
  check.guards.push_back(claim);
  reply = co_await execute(*attempt.store, std::move(check), attempt.call);
  co_return reply.transform([](const Reply&) { return true; });
}

/// A lease with a long `hold_for` would stay for that long after its last item.
Task<bool> revoke_if_empty(Attempt attempt, LeaseId lease) {
  const auto info = co_await read_lease(attempt, lease);
  if (!info || info->key_count != 0 || info->owner != held_items_owner) co_return false;
  const Result<Reply> reply = co_await execute(*attempt.store, Write{Write::LeaseRevoke{lease}, {}}, attempt.call);
  co_return reply.has_value();
}

Task<Result<Applied>> settle_one(Attempt attempt, QueueKeys keys, Guard claim, Settlement how) {
  using Kind = Settlement::Kind;
  if (how.kind == Kind::extend) co_return (co_await extend(attempt, claim)).transform([](bool) { return Applied(); });
  const PutOp receipt{gone_key(claim.key), receipt_text(how)};
  Result<Txn> txn = acknowledgement_of(keys, item_of_claim(keys, claim.key), claim.key, how.with);
  Result<std::vector<PushInTxn>> pushes = pushes_in(*txn);
  if (!pushes) co_return fail(pushes.error());
  if (how.kind != Kind::acknowledge) {
    const auto why = how.kind == Kind::reject ? std::optional(how.reason) : std::nullopt;
    txn = co_await rejection_of_claim(*attempt.store, keys, claim, how.delay, why, attempt.call);
  }
  Result<Reply> reply = fail(txn ? Error{} : txn.error());
  if (txn) {
    const Write write{std::move(*txn), std::vector(1, claim)};
    const Call call = with_reserve(attempt.call, how.kind == Kind::acknowledge ? Reserve::half : Reserve::all);
    reply = co_await attempt.receipts->write(*attempt.store, write, receipt, Receipts::Need::optional, call);
  }
  if (!reply && reply.error().code == Errc::fenced) {
    const auto earlier = co_await execute<RangeResult>(*attempt.store, newest(row_of(receipt.key)), attempt.call);
    if (!earlier) co_return fail(earlier.error());
    if (!earlier->kvs.empty() && earlier->kvs[0].value == receipt.value) reply = reply_at(earlier->kvs[0].mod_revision);
  }
  if (!reply) co_return fail(reply.error());
  if (!txn_succeeded(*reply).value_or(false)) co_return fail(condition_failed());
  co_return co_await applied_with(*attempt.store, std::move(*pushes), std::move(*reply), attempt.call);
}

Task<Result<std::vector<Item>>> take_or_end(Attempt attempt, HubPtr hub, QueueKeys keys, std::size_t count) {
  if (attempt.call.no_wait || hub->served()->hold_for > milliseconds::zero()) {  // no write may come to use the lease
    const auto lease = co_await read_lease(attempt, attempt.lease);
    if (!lease) co_return fail(lease.error());
  }
  const WorkQueue queue(hub, attempt.keeper(), keys.directory);
  const Call call = attempt.call.no_wait ? attempt.without_deadline() : attempt.call;
  Result<std::vector<TakenItemPtr>> taken;
  if (count > 1) taken = co_await WorkQueue::take_ready(queue, count, call);
  if (taken && taken->empty()) {
    const Result<TakenItemPtr> one = co_await queue.take(!attempt.call.no_wait, Duration::max(), call);
    if (!one) taken = fail(one.error());
    if (one && *one) taken->push_back(*one);
  }
  const Errc why = taken ? deadline_passed : taken.error().code;
  if (!ends_wait(why)) co_return fail(taken.error());
  if (!taken || taken->empty()) co_return co_await end_take(attempt, keys, hub->served()->place, why);
  std::vector<Item> items;
  for (const TakenItemPtr& item : *taken) items.push_back({item->record(), item->body(), item->claim()->guard()});
  co_return items;
}

}  // namespace

Task<Result<std::vector<Pushed>>> push(Attempt attempt, QueueKeys keys, std::vector<PushRequest> items) {
  if (auto valid = check_request_id(attempt.request_id); !valid) co_return fail(valid.error());
  const Result<LeaseId> lease = co_await attempt.receipts->lease_for(*attempt.store, items.size(), attempt.call);
  if (!lease) co_return fail(lease.error());
  // Other items under a request id that was used before are no repeat, and must not be dropped.
  NameHash content;
  for (const PushRequest& item : items) content.add(item.id).add(std::to_string(item.body.size())).add(item.body);
  for (std::size_t index = 0; index < items.size(); ++index) {
    const std::string name = attempt.request_id + "-" + std::to_string(content.value()) + "-" + std::to_string(index);
    if (items[index].id.empty()) items[index].id = name;
    items[index].receipt = PutOp{gone_key(keys.item(name)), {}, *lease};
  }
  const WorkQueue queue(std::make_shared<Hub>(*attempt.store), attempt.keeper(), keys.directory);
  Result<std::vector<Pushed>> pushed = co_await queue.push_batch(items, attempt.call);
  if (pushed) co_return co_await note_duplicates(attempt, items, *pushed);
  if (pushed.error().code == Errc::fenced) pushed = co_await earlier_push(attempt, items, pushed.error());
  if (!pushed && items.size() > 1 && pushed.error().code != Errc::invalid_argument)
    attempt.store->warn("the first items may have been pushed, and an unchanged repeat pushes only the rest");
  if (pushed || pushed.error().code != Errc::lease_not_found) co_return pushed;
  attempt.receipts->forget();
  co_return fail(Errc::not_sent, "the lease of the receipts was revoked");
}

Task<Result<std::vector<Item>>> take(Attempt attempt, QueueKeys keys, std::size_t count, milliseconds hold_for) {
  const Result<HubPtr> hub = attempt.hub_for(keys.line(), hold_for);
  if (!hub) co_return fail(hub.error());
  const Wait wait{(*hub)->served()->place};
  Result<std::vector<Item>> items = co_await take_or_end(attempt, *hub, keys, count);
  if (!items) attempt.note_failure(items.error(), wait);
  co_return items;
}

/// All writes are sent at once, so they share their flushes.
Task<Result<Applied>> settle(Attempt attempt, QueueKeys keys, std::vector<Guard> claims, Settlement how) {
  std::set<LeaseId> own_leases;
  for (const Guard& claim : claims) {
    if (item_of_claim(keys, claim.key).empty())
      co_return fail(Errc::invalid_argument, "the guard is of '" + claim.key + "', which is not an item of this queue");
    if (has_own_lease(claim) && how.kind != Settlement::Kind::extend) own_leases.insert(claim.lease);
  }
  (void)co_await attempt.receipts->lease_for(*attempt.store, claims.size(), attempt.call);  // or each write would grant one
  std::deque<Promise<Result<Applied>>> outcomes;
  for (const Guard& claim : claims)
    start(settle_one(attempt, keys, claim, how),
          [&outcome = outcomes.emplace_back()](Result<Applied> done) { outcome.set(std::move(done)); });
  Result<Applied> all;
  std::string lost;
  bool is_any_done = false;
  for (std::size_t index = 0; index < claims.size(); ++index) {
    const Result<Applied> one = co_await outcomes[index].wait();
    if (!one && one.error().code == Errc::fenced) lost += " " + item_of_claim(keys, claims[index].key);
    if (one ? all.has_value() : one.error().code != Errc::fenced) all = one;
    is_any_done = is_any_done || one.has_value();
  }
  if (!all && is_any_done) attempt.store->warn("some of the items are done, and an unchanged repeat does the rest");
  std::vector<Task<bool>> revocations;
  for (const LeaseId lease : own_leases) revocations.push_back(revoke_if_empty(attempt, lease));
  (void)co_await run_together(std::move(revocations));
  if (all && !lost.empty())
    co_return fail(Errc::fenced, "all is done but for these items, which were no longer held, or fenced by conclave-guard:" + lost);
  co_return all;
}

}  // namespace conclave::recipes::core::served
