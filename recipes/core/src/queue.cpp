#include "conclave/recipes_core/queue.hpp"

#include <algorithm>

#include "conclave/recipes_core/names.hpp"
#include "waiter.hpp"

namespace conclave::recipes::core {

Seat seat_of(const KeyValue& kv) {
  Seat seat{kv.key, kv.create_revision, kv.lease, record_from_json(kv.value)};
  if (kv.key.starts_with(key_of(kind::election, ""))) seat.record.value = proclaimed_in(kv.value);
  return seat;
}

/// The keys of etcd's clients may have no value either.
static bool is_further_key(const KeyValue& kv) { return kv.value.empty() && kv.key.size() > 4 && kv.key[kv.key.size() - 4] == '+'; }

std::vector<Seat> seats_in(const RangeResult& range) {
  std::vector<Seat> seats;
  for (const KeyValue& kv : range.kvs)
    if (!is_further_key(kv)) seats.push_back(seat_of(kv));
  return seats;
}

Task<Result<std::vector<Seat>>> seats_under(HubPtr hub, std::string directory, Call call) {
  Result<Listing> listed = co_await list_prefix(hub->store(), std::move(directory), call);
  if (!listed) co_return fail(std::move(listed.error()));
  RangeResult all;
  all.kvs = std::move(listed->kvs);
  std::ranges::stable_sort(all.kvs, {}, &KeyValue::create_revision);
  co_return seats_in(all);
}

static const std::string& directory_of_all(const Queue& queue) { return queue.all.empty() ? queue.before : queue.all; }

static Task<Result<Entered>> enter_queue(const HubPtr& hub, const KeeperOptions& keeper, const Queue& queue, const Record& record,
                                         bool wait, const Call& call) {
  PlaceRequest request;
  request.directory = queue.enter;
  request.value = to_json(record);
  request.insists = wait;
  if (wait)
    request.reads.emplace_back(count_of(queue.before));
  else
    request.when.push_back(no_key_under(queue.before));
  if (wait && hub->was_crowded(queue.before)) request.turn = TurnOptions{queue.before, {}, 1};
  return enter(hub, hub->keeper(keeper), std::move(request), call);
}

/// Every waiter keeps this frame in memory, so the arguments stay in the frame of outlast_outages(), which outlives it.
static Task<Result<PlacePtr>> take_turn_once(const HubPtr& hub, const KeeperOptions& keeper, const Queue& queue, const Record& record,
                                             bool wait, const Call& call) {
  Result<Entered> entered = co_await enter_queue(hub, keeper, queue, record, wait, call);  // a named task would keep its frame
  if (!entered) co_return fail(std::move(entered.error()));
  if (!wait && entered->is_repeat) co_return PlacePtr();
  const PlacePtr place = entered->place;
  const auto before = result_at<RangeResult>(entered->reads, 0);
  const bool first = before && before->count == 0;
  if (wait && place) hub->note_crowd(queue.before, !first);
  if (!wait || !place || first) co_return place;
  Waiter waiter(place, WaitQueue{directory_of_all(queue), {}, before ? before->count : 0});
  auto waiting = entered->turn ? await_turn(place, entered->turn, call) : await_turn(place, queue.before, 1, call);
  Result<bool> turn = co_await std::move(waiting);
  Result<bool> held = co_await waiter.take_turn(std::move(turn), call);
  if (!held) co_return fail(std::move(held.error()));
  co_return place;
}

Task<Result<PlacePtr>> take_turn(HubPtr hub, KeeperOptions keeper, Queue queue, Record record, bool wait, Call call) {
  Store& store = hub->store();
  return outlast_outages<PlacePtr>(store, std::move(call), [hub, keeper = std::move(keeper), queue = std::move(queue),
                                                            record = std::move(record), wait](const Call& attempt) {
    return take_turn_once(hub, keeper, queue, record, wait, attempt);
  });
}

Task<Result<PlacePtr>> take_if_free(HubPtr hub, KeeperOptions keeper, Queue queue, Record record, Call call) {
  call = with_time_to_ask(hub->store(), std::move(call));
  while (true) {
    Read read;
    read.query = Txn().then(count_of(queue.before)).then(oldest_of(directory_of_all(queue), 1));
    auto seen = co_await execute<TxnResult>(hub->store(), Request(std::move(read)), call);
    if (!seen) co_return fail(std::move(seen.error()));
    const auto before = result_at<RangeResult>(seen->results, 0);
    auto oldest = result_at<RangeResult>(seen->results, 1);
    if (!before || !oldest) co_return unexpected_response();
    if (before->count == 0) break;
    const bool skipped = co_await skip_dead_waiter(hub->store(), std::move(*oldest), 1, seen->header.revision, call);
    if (!skipped) co_return PlacePtr();
  }
  Result<PlacePtr> place = co_await take_turn(hub, std::move(keeper), std::move(queue), std::move(record), false, call);
  co_return place;
}

}  // namespace conclave::recipes::core
