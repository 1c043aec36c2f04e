#include <algorithm>

#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/record.hpp"
#include "conclave/recipes_core/run_together.hpp"
#include "conclave/recipes_core/work_queue.hpp"
#include "item_claim.hpp"

/// Taking and acknowledging many items with few writes.
namespace conclave::recipes::core {
namespace {

constexpr std::size_t batch_items_max = 10'000;
constexpr std::size_t claims_per_write = 60;
static_assert(2 * claims_per_write < limits::txn_ops_min, "each takes two operations and two compares");
constexpr std::size_t acknowledgements_per_write = limits::txn_ops_min / 3;  // each takes three operations
/// After so many lost races a batch is returned as it is.
constexpr int claim_races_max = 4;

/// Claims the first ready items, `ready`, provided that no other has come before or between them since `seen`.
PlaceRequest batch_claim_of(const QueueKeys& keys, const std::vector<KeyValue>& ready, const std::vector<ItemClaim>& claims,
                            Revision seen) {
  const Keys all = Keys::range(keys.ready(), ready[claims.size() - 1].key + '\0');
  PlaceRequest request;
  request.directory = keys.claims(claims[0].held.item);
  request.undo = claims[0].undo;
  request.when.push_back({all, Compare::Target::create, Compare::Relation::less, seen.value() + 1, {}});
  request.reads.emplace_back(DeleteOp{all, false});
  for (std::size_t i = 0; i < claims.size(); ++i) {
    if (!mutants::claim_batch_unseen) request.when.push_back(Compare::mod_revision_is(ready[i].key, ready[i].mod_revision));
    request.reads.emplace_back(PutOp{keys.held_item(claims[i].held.item), to_json(claims[i].held)});
    if (i > 0) request.further.push_back({keys.claims(claims[i].held.item), claims[i].undo});
  }
  return request;
}

Task<Result<std::vector<std::string>>> read_bodies(Store& store, QueueKeys keys, std::vector<ItemClaim> claims, Call call) {
  std::vector<std::string> bodies;
  for (std::size_t step = claims.size(); bodies.size() < claims.size();) {
    Txn txn;
    for (std::size_t i = bodies.size(); i < claims.size() && txn.success.size() < step; ++i)
      txn.then(row_of(keys.item(claims[i].held.item)));
    const std::size_t count = txn.success.size();
    Read read;
    read.query = std::move(txn);
    auto rows = co_await execute<TxnResult>(store, std::move(read), call);
    if (!rows && rows.error().code == Errc::too_large && count > 1) {
      step = count / 2;
      continue;
    }
    if (!rows) co_return fail(std::move(rows.error()));
    for (std::size_t i = 0; i < count; ++i) {
      auto row = result_at<RangeResult>(rows->results, i);
      if (!row) co_return fail(std::move(row.error()));
      bodies.push_back(row->kvs.empty() ? std::string() : std::move(row->kvs.front().value));
    }
  }
  co_return bodies;
}

/// gRPC's clients refuse messages of more than 4 MiB by default, and the items would stay taken unseen.
std::size_t count_in_one_response(const std::vector<std::string>& bodies) {
  constexpr std::size_t bytes_max = std::size_t{3} << 20U;
  std::size_t count = 1;
  for (std::size_t bytes = bodies[0].size(); count < bodies.size() && bytes + bodies[count].size() <= bytes_max; ++count)
    bytes += bodies[count].size();
  return count;
}

/// One write for all; false if one of the claims is gone, and then nothing was done.
Task<Result<bool>> acknowledge_together(std::vector<TakenItemPtr> items, Call call) {
  Txn txn;
  std::vector<Subscription> postponed;
  for (const TakenItemPtr& item : items) {
    const std::string& id = item->record().item;
    postponed.push_back(item->claim()->postpone_loss());
    txn.when(Compare::create_revision_is(item->claim()->key(), item->claim()->token()));
    for (const std::string& key : {item->keys().item(id), item->keys().held_item(id), item->claim()->key()})
      txn.then(DeleteOp{Keys::one(key), false});
  }
  Result<Reply> reply = co_await execute(items.front()->claim()->hub().store(), Write{std::move(txn), {}}, std::move(call));
  if (!reply && reply.error().certainty() == Certainty::unknown)
    for (const TakenItemPtr& item : items) item->doubt = TakenItem::Doubt::acknowledged;
  if (!reply) co_return fail(std::move(reply.error()));
  if (!txn_succeeded(*reply).value_or(false)) co_return false;
  for (const TakenItemPtr& item : items) item->settle(true);
  co_return true;
}

}  // namespace

/// Up to `count` of the items that are ready now; none if there are none, or other consumers were faster each time.
Task<Result<std::vector<TakenItemPtr>>> WorkQueue::claim_batch(WorkQueue self, std::size_t count, Call call) {
  Store& store = self.hub_->store();
  std::vector<TakenItemPtr> items;
  for (int races = 0; races < claim_races_max; ++races) {
    auto ready = co_await execute<RangeResult>(store, newest(first_ready(self.keys_, count)), call);
    if (!ready) co_return fail(std::move(ready.error()));
    std::vector<ItemClaim> claims;
    for (const KeyValue& kv : ready->kvs) {
      auto claim = plan_claim(store, self.keys_, kv);
      if (!claim) break;  // not an item: the next single claim clears it away
      if (claim->goes_alone) break;
      claims.push_back(std::move(*claim));
    }
    if (claims.empty()) break;
    Result<std::vector<std::string>> bodies;
    if (self.hub_->served()) {
      bodies = co_await read_bodies(store, self.keys_, claims, call);
      if (!bodies) co_return fail(std::move(bodies.error()));
      claims.resize(count_in_one_response(*bodies));
    }
    PlaceRequest request = batch_claim_of(self.keys_, ready->kvs, claims, ready->header.revision);
    request.value = to_json(Record{self.keeper_.owner, "", store.wall_millis(), 1, {}});
    Result<Entered> entered =
        co_await enter(self.hub_, self.hub_->keeper(self.keeper_), std::move(request), with_reserve(call, Reserve::all));
    if (!entered) co_return fail(std::move(entered.error()));
    if (!entered->place) continue;
    self.consumer_->next.clear();
    if (bodies->empty()) bodies = co_await read_bodies(store, self.keys_, claims, call);
    if (!bodies) co_return fail(std::move(bodies.error()));
    for (std::size_t i = 0; i < claims.size(); ++i)
      items.push_back(std::make_shared<TakenItem>(self.keys_, std::move(claims[i].held), std::move((*bodies)[i]),
                                                  i == 0 ? entered->place : entered->further[i - 1], claims[i].undo));
    break;
  }
  co_return items;
}

Task<Result<std::vector<TakenItemPtr>>> WorkQueue::take_ready(WorkQueue self, std::size_t count, Call call) {
  const Result<Revision> looked = co_await look(self, true, call);
  if (!looked) co_return fail(looked.error());
  co_return co_await claim_batch(self, std::min(count, claims_per_write), call);
}

Task<Result<std::vector<TakenItemPtr>>> WorkQueue::take_items(WorkQueue self, std::size_t count, Duration hold_for, Call call) {
  if (count == 0 || count > batch_items_max)
    co_return fail(Errc::invalid_argument, "a batch must have 1 to " + std::to_string(batch_items_max) + " items");
  Store& store = self.hub_->store();
  const Call rest = with_time_to_ask(store, call);
  std::vector<TakenItemPtr> items;
  while (items.empty()) {
    Result<TakenItemPtr> first = co_await claim_next(self, true, call);
    if (!first) co_return fail(std::move(first.error()));
    items.push_back(std::move(*first));
    const Subscription delay = self.hub_->delay_close();
    while (items.size() < count && !items.front()->goes_alone() && !self.hub_->is_closing()) {
      const std::size_t wanted = std::min(count - items.size(), claims_per_write);
      Result<std::vector<TakenItemPtr>> more = co_await claim_batch(self, wanted, rest);
      if (!more) break;  // the items so far are a batch too
      items.insert(items.end(), more->begin(), more->end());
      if (more->size() < wanted) break;
    }
    if (self.hub_->is_closing()) co_return fail(Errc::shutting_down, "the client is closed");
    if (call.stop->raised()) co_return fail(may_go_on(store, call).error());
    std::erase_if(items, [](const TakenItemPtr& item) { return !item->is_held(); });
  }
  for (const TakenItemPtr& item : items) item->hand_out(hold_for);
  co_return items;
}

Task<Result<std::vector<std::string>>> WorkQueue::acknowledge_batch(std::vector<TakenItemPtr> items, Call call) {
  const auto is_done = [](const TakenItemPtr& item) { return item->is_acknowledged(); };
  const auto is_in_doubt = [](const TakenItemPtr& item) { return item->doubt == TakenItem::Doubt::acknowledged; };
  const auto failure = [&](const Error& error) {
    if (error.certainty() == Certainty::unknown ||
        (std::ranges::none_of(items, is_done) && std::ranges::none_of(items, is_in_doubt)))
      return fail(error);
    return fail(Errc::unknown_outcome, "only some of the items were acknowledged: " + error.message());
  };
  for (std::size_t next = 0; next < items.size();) {
    std::vector<TakenItemPtr> some;
    for (; next < items.size() && some.size() < acknowledgements_per_write; ++next)
      if (items[next]->is_held() || is_in_doubt(items[next])) some.push_back(items[next]);
    if (some.empty()) break;
    Result<bool> all = false;
    if (std::ranges::all_of(some, [](const TakenItemPtr& item) { return item->writes.empty(); }))
      all = co_await acknowledge_together(some, call);
    if (!all) co_return failure(all.error());
    if (*all) continue;
    std::vector<Task<Result<bool>>> singles;
    for (const TakenItemPtr& item : some) singles.push_back(acknowledge(item, {}, call));
    const std::vector<Result<bool>> results = co_await run_together(std::move(singles));
    std::optional<Error> error;  // an unknown outcome must not be hidden by a definite one
    for (const Result<bool>& one : results)
      if (!one && one.error().code != Errc::fenced && (!error || one.error().certainty() == Certainty::unknown))
        error = one.error();
    if (error) co_return failure(*error);
  }
  std::vector<std::string> lost;
  for (const TakenItemPtr& item : items)
    if (!is_done(item)) lost.push_back(item->record().item);
  co_return lost;
}

}  // namespace conclave::recipes::core
