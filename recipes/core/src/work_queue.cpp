#include "conclave/recipes_core/work_queue.hpp"

#include <algorithm>
#include <utility>

#include "conclave/recipes_core/record.hpp"
#include "item_claim.hpp"

namespace conclave::recipes::core {
namespace {

constexpr std::size_t spread_max = 16;
constexpr std::uint64_t rows_min = 4;
/// An item that is ready or due for so long has been missed by the consumer whose job it was, which may be dead.
constexpr Duration missed_after = milliseconds(200);

/// So many of the first in line look for missed items. They may all be threads of one dead process.
constexpr std::uint64_t lookers_max = 32;

/// How long a waiter rests between two looks. A long line looks about ten times a second in all.
Duration look_interval(Store& store, std::uint64_t waiters) {
  const Duration mean = milliseconds(100) * static_cast<std::int64_t>(std::clamp<std::uint64_t>(waiters, 10, lookers_max));
  return mean + Duration(static_cast<Duration::rep>(store.random() % static_cast<std::uint64_t>(mean.count() / 4)));
}

/// "PP-" of a key under ready/.
std::string priority_of(const QueueKeys& keys, const std::string& key) { return key.substr(0, keys.ready().size() + 3); }

Compare none_before(const QueueKeys& keys, std::string key) {
  return {Keys::range(keys.ready(), std::move(key)), Compare::Target::existence, Compare::Relation::equal, 0, {}};
}

}  // namespace

WorkQueue::WorkQueue(HubPtr hub, KeeperOptions keeper, std::string directory)
    : hub_(std::move(hub)), keeper_(std::move(keeper)), keys_{std::move(directory)}, consumer_(std::make_shared<Consumer>()) {
  consumer_->sweeper = std::make_shared<Sweeper>(hub_, keeper_, keys_);
}

// --- Taking
// ------------------------------------------------------------------------------------------------------------------------------

Task<Result<TakenItemPtr>> WorkQueue::take_item(WorkQueue self, bool wait, Duration patience, Call call) {
  Result<TakenItemPtr> item = co_await claim_next(self, wait, std::move(call));
  if (self.hub_->is_closing()) co_return fail(Errc::shutting_down, "the client is closed");
  if (item && *item) (*item)->hand_out(patience);
  co_return item;
}

Task<Result<TakenItemPtr>> WorkQueue::claim_next(WorkQueue self, bool wait, Call call) {
  return outlast_outages<TakenItemPtr>(self.hub_->store(), std::move(call),
                                       [self, wait](const Call& attempt) { return claim_once(self, wait, attempt); });
}

Task<Result<TakenItemPtr>> WorkQueue::claim_once(WorkQueue self, bool wait, Call call) {
  Consumer& consumer = *self.consumer_;
  if (!self.hub_->served()) consumer.sweeper->start();
  // Where many take, what was told a moment ago is gone; a read is cheaper than a write that comes to nothing.
  const bool looks = consumer.next.empty() || consumer.spread > 1;
  if (looks) {
    // a consumer that runs for a moment has no other chance to sweep
    Result<Revision> looked = co_await look(self, !consumer.has_looked, call);
    if (!looked) co_return fail(std::move(looked.error()));
  }
  Result<TakenItemPtr> item = co_await take_now(self, nullptr, call);
  if (!item || *item) co_return item;
  if (wait && !call.no_wait) {
    item = co_await take_in_line(self, call);
    co_return item;
  }
  if (!looks || consumer.due_since || !consumer.has_looked) {  // "nothing" must not be said while an item is due
    Result<Revision> looked = co_await look(self, true, call);
    if (!looked) co_return fail(std::move(looked.error()));
    item = co_await take_now(self, nullptr, call);
  }
  if (wait && item && !*item) co_return fail(deadline_passed, "the timeout is zero, and no item is ready");
  co_return item;
}

/// Of what is known to wait; null if nothing is.
Task<Result<TakenItemPtr>> WorkQueue::take_now(WorkQueue self, PlacePtr in_line, Call call) {
  while (!self.consumer_->next.empty()) {
    if (const auto going = may_go_on(self.hub_->store(), call); !going) co_return fail(going.error());
    Result<TakenItemPtr> claimed = co_await claim(self, self.pick(), in_line, call);
    if (!claimed || *claimed) co_return claimed;
  }
  co_return TakenItemPtr();
}

/// A consumer's wait for an item.
struct WorkQueue::Line {
  PlacePtr place;
  bool is_first = false;
  std::optional<Error> failure;
  std::optional<Revision> empty_at;  ///< the first in line saw no ready item at this revision
  std::string missed;                ///< the next item at the latest look from further back
  std::shared_ptr<Promise<Result<bool>>> wake;

  void on_turn(const WatchNotice& notice) {
    if (const auto* ended = std::get_if<WatchEnded>(&notice)) failure = ended->reason;
    const auto* fired = std::get_if<TurnFired>(&notice);
    if (fired != nullptr && fired->gone) failure = Error{lease_lost, "the waiter's key was deleted; nothing was acquired"};
    is_first = is_first || fired != nullptr;
    if (const auto promise = wake; promise && (is_first || failure)) promise->set(false);
  }
};

/// The consumers that find nothing queue up. The first of them alone hears of new items; once it has one, the next is the first.
/// The next few look now and then and take what has been missed, because the first may be dead. The rest only wait.
Task<Result<TakenItemPtr>> WorkQueue::take_in_line(WorkQueue self, Call call) {
  Store& store = self.hub_->store();
  PlaceRequest request;
  request.directory = self.keys_.line();
  request.value = to_json(Record{self.keeper_.owner, "", store.wall_millis(), 1, {}});
  request.reads.emplace_back(count_of(self.keys_.line()));
  Result<Entered> entered =
      co_await enter(self.hub_, self.hub_->keeper(self.keeper_), std::move(request), with_reserve(call, Reserve::half));
  if (!entered) co_return fail(std::move(entered.error()));
  const auto line = std::make_shared<Line>();
  line->place = entered->place;
  const auto on_turn = [weak = std::weak_ptr(line)](const WatchNotice& notice) {
    if (const auto waiter = weak.lock()) waiter->on_turn(notice);
  };
  WatchHold own_key;
  if (self.hub_->served()) {  // nothing else tells that the caller's lease has ended, or that another attempt has taken an item
    const WatchOptions deletion{.keys = Keys::one(line->place->key()), .from = entered->revision.next(), .no_put = true};
    own_key = WatchHold(store, store.watch(deletion, [on_turn](const WatchNotice& notice) {
      if (std::holds_alternative<WatchEvents>(notice)) on_turn(TurnFired{.gone = true});
    }));
  }
  if (const auto ahead = result_at<RangeResult>(entered->reads, 0); !ahead || ahead->count >= lookers_max) {
    Result<bool> is_near = co_await await_turn(line->place, self.keys_.line(), lookers_max, call);
    if (!is_near) co_return fail(why_wait_failed(*line->place, std::move(is_near.error())));
  }
  const WatchHold turn(store, store.watch_turn({self.keys_.line(), line->place->key(), 1}, on_turn));
  const std::vector<KeyValue>& next = self.consumer_->next;
  while (true) {
    Result<bool> told = co_await await_item(self, line, call);
    if (!told) co_return fail(why_wait_failed(*line->place, std::move(told.error())));
    line->empty_at.reset();
    if (!*told || next.empty()) {
      Result<Revision> looked = co_await look(self, false, call);
      if (const auto going = may_go_on(store, call); !looked && !going) co_return fail(going.error());
      if (!looked) co_return fail(std::move(looked.error()));
      if (next.empty() && line->is_first) line->empty_at = *looked;
    }
    const std::string first = next.empty() ? std::string() : next.front().key + to_string(next.front().mod_revision);
    const bool was_missed = std::exchange(line->missed, first) == first;
    if (next.empty() || (!line->is_first && !was_missed)) continue;
    Result<TakenItemPtr> item = co_await take_now(self, line->place, call);
    if (item && !*item) continue;
    if (item) line->place->mark_left();
    co_return item;
  }
}

/// Reads which items are next, and gives the revision at which that was so. Items that are due are put back first if `must_sweep`,
/// or if the oldest consumer has missed them.
Task<Result<Revision>> WorkQueue::look(WorkQueue self, bool must_sweep, Call call) {
  Store& store = self.hub_->store();
  Consumer& consumer = *self.consumer_;
  const QueueKeys& keys = self.keys_;
  for (bool has_swept = false;; has_swept = true) {
    Txn txn;
    txn.then(first_ready(keys, std::max<std::uint64_t>(rows_min, 2 * consumer.spread)));
    for (const std::string& prefix : {keys.held_items(), keys.claims(), keys.delays(), keys.line()}) txn.then(count_of(prefix));
    Read read;
    read.query = std::move(txn);
    auto seen = co_await execute<TxnResult>(store, std::move(read), call);
    if (!seen) co_return fail(std::move(seen.error()));
    std::vector<RangeResult> ranges;
    for (std::size_t at = 0; at < 5; ++at) {
      auto range = result_at<RangeResult>(seen->results, at);
      if (!range) co_return fail(std::move(range.error()));
      ranges.push_back(std::move(*range));
    }
    consumer.next = std::move(ranges[0].kvs);
    consumer.waiters = ranges[4].count;
    consumer.has_looked = true;
    const bool is_due = ranges[1].count > ranges[2].count + ranges[3].count;
    if (!is_due || has_swept) consumer.due_since.reset();
    if (is_due && !consumer.due_since) consumer.due_since = store.now();
    const bool is_missed = is_due && !consumer.sweeper->is_sweeping() && store.now() - *consumer.due_since >= missed_after;
    if (has_swept || !is_due || !(must_sweep || (is_missed && consumer.next.empty()))) co_return seen->header.revision;
    // A served take has no sweeper behind it. If its timeout could end the sweep, short takes would never get a due item.
    Result<bool> swept = co_await sweep_once(store, keys, Call{self.hub_->served() ? Instant::max() : call.deadline, call.stop});
    if (!swept) co_return fail(std::move(swept.error()));
  }
}

/// One of the first few with the priority of the first; it is not picked twice.
KeyValue WorkQueue::pick() const {
  auto& next = consumer_->next;
  const std::string priority = priority_of(keys_, next.front().key);
  std::size_t alike = 1;
  while (alike < next.size() && alike < consumer_->spread && next[alike].key.starts_with(priority)) ++alike;
  const std::size_t picked = alike == 1 ? 0 : static_cast<std::size_t>(hub_->store().random() % alike);
  KeyValue kv = std::move(next[picked]);
  next.erase(next.begin() + static_cast<std::ptrdiff_t>(picked));
  return kv;
}

/// Somebody's scribble among those that wait: out of the way, where it can be looked at.
Task<Result<bool>> WorkQueue::clear(WorkQueue self, KeyValue scribble, Call call) {
  const QueueKeys& keys = self.keys_;
  Txn txn;
  txn.when(Compare::mod_revision_is(scribble.key, scribble.mod_revision)).then(DeleteOp{Keys::one(scribble.key), false});
  txn.then(PutOp{keys.dead(scribble.key.substr(keys.ready().size())), scribble.value});
  Result<Reply> cleared = co_await execute(self.hub_->store(), Write{std::move(txn), {}}, std::move(call));
  if (!cleared) co_return fail(std::move(cleared.error()));
  co_return true;
}

/// The item goes from those that wait to those that are held, and the claim on it is made. It is refused if somebody was faster, or
/// if something more urgent waits meanwhile. What waits next is read on both ways.
PlaceRequest WorkQueue::claim_of(const KeyValue& ready, const ItemRecord& record, const PlacePtr& in_line) const {
  const std::size_t spread = consumer_->spread;
  const RangeOp listing = first_ready(keys_, std::max<std::uint64_t>(rows_min, 2 * spread));
  PlaceRequest request;
  request.directory = keys_.claims(record.item);
  request.value = to_json(Record{keeper_.owner, "", hub_->store().wall_millis(), 1, {}});
  request.when.push_back(Compare::mod_revision_is(ready.key, ready.mod_revision));
  request.when.push_back(none_before(keys_, spread == 1 ? ready.key : priority_of(keys_, ready.key)));
  request.reads.emplace_back(row_of(keys_.item(record.item)));
  request.reads.emplace_back(DeleteOp{Keys::one(ready.key), false});
  request.reads.emplace_back(PutOp{keys_.held_item(record.item), to_json(record)});
  if (in_line) request.reads.emplace_back(DeleteOp{Keys::one(in_line->key()), false});
  request.reads.emplace_back(listing);
  request.otherwise.emplace_back(listing);
  return request;
}

/// Learns from the outcome of a claim: what waits next, and how many others grasp for the same.
void WorkQueue::learn(Entered& entered, const KeyValue& claimed) const {
  Consumer& consumer = *consumer_;
  auto listed = entered.reads.empty() ? Result<RangeResult>(fail(Errc::outcome_forgotten))  // then it is looked for anew
                                      : result_at<RangeResult>(entered.reads, entered.reads.size() - 1);
  if (!listed) consumer.has_looked = false;
  consumer.next = listed ? std::move(listed->kvs) : std::vector<KeyValue>();
  if (entered.place) {
    if (consumer.spread > 1) --consumer.spread;
    return;
  }
  const bool still_there = std::any_of(consumer.next.begin(), consumer.next.end(), [&](const KeyValue& kv) {
    return kv.key == claimed.key && kv.mod_revision == claimed.mod_revision;
  });
  if (!still_there) consumer.spread = std::min(consumer.spread * 2, spread_max);
}

/// One write. Null if another was faster.
Task<Result<TakenItemPtr>> WorkQueue::claim(WorkQueue self, KeyValue ready, PlacePtr in_line, Call call) {
  call.reserve = Reserve::all;
  const QueueKeys& keys = self.keys_;
  auto plan = plan_claim(self.hub_->store(), keys, ready);
  if (!plan) {
    Result<bool> cleared = co_await clear(self, std::move(ready), call);
    if (!cleared) co_return fail(std::move(cleared.error()));
    co_return TakenItemPtr();
  }
  PlaceRequest request = self.claim_of(ready, plan->held, in_line);
  request.undo = plan->undo;
  Result<Entered> entered = co_await enter(self.hub_, self.hub_->keeper(self.keeper_), std::move(request), call);
  if (!entered) co_return fail(std::move(entered.error()));
  self.learn(*entered, ready);
  if (!entered->place) co_return TakenItemPtr();
  auto body = result_at<RangeResult>(entered->reads, 0);
  if (!body) {  // the answer to an earlier try was not kept
    Result<Reply> reply = co_await execute(self.hub_->store(), newest(row_of(keys.item(plan->held.item))), call);
    if (!reply) co_return fail(std::move(reply.error()));
    if (auto* range = std::get_if<RangeResult>(&reply->body)) body = std::move(*range);
  }
  std::string bytes = body && !body->kvs.empty() ? std::move(body->kvs.front().value) : std::string();
  co_return std::make_shared<TakenItem>(keys, std::move(plan->held), std::move(bytes), entered->place, plan->undo, plan->goes_alone);
}

/// Waits until it is time to look (false), or a new item is known (true).
Task<Result<bool>> WorkQueue::await_item(WorkQueue self, std::shared_ptr<Line> line, Call call) {
  Store& store = self.hub_->store();
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  if (line->failure) co_return fail(*line->failure);
  if (line->is_first && !line->empty_at) co_return false;
  Waiting waiting(store, call, line->place->lease());
  const auto promise = line->wake = waiting.promise();
  WatchHold watch;
  if (line->is_first) {
    WatchOptions options;
    options.keys = Keys::prefix(self.keys_.ready());
    options.from = line->empty_at->next();
    options.no_delete = true;
    watch = WatchHold(store, store.watch(std::move(options), [promise, consumer = self.consumer_](const WatchNotice& notice) {
      if (const auto* events = std::get_if<WatchEvents>(&notice)) {
        for (const Event& event : events->events) consumer->next.push_back(event.kv);
        return promise->set(true);
      }
      if (const auto* end = std::get_if<WatchEnded>(&notice))
        promise->set(end->reason.code == Errc::compacted ? Result<bool>(false) : Result<bool>(fail(end->reason)));
    }));
  }
  const Consumer& consumer = *self.consumer_;
  const bool suspects = !line->missed.empty() || consumer.due_since;
  std::optional<Timer> timer;
  if (!line->is_first || !consumer.sweeper->is_sweeping())
    timer.emplace(store, store.now() + (suspects ? missed_after : look_interval(store, consumer.waiters)),
                  [promise] { promise->set(false); });
  Result<bool> told = co_await waiting.wait();
  line->wake.reset();
  if (told && line->failure) co_return fail(*line->failure);
  co_return told;
}

// --- Looking
// -----------------------------------------------------------------------------------------------------------------------------

/// One read.
Task<Result<QueueCounts>> WorkQueue::count(HubPtr hub, QueueKeys keys, Call call) {
  Txn txn;
  for (const std::string& prefix : {keys.ready(), keys.held_items(), keys.claims(), keys.delays(), keys.dead()})
    txn.then(count_of(prefix));
  txn.then(first_ready(keys, 1));
  auto done =
      co_await execute<TxnResult>(hub->store(), Read{std::move(txn), Consistency::linearizable, {}, {}, {}}, std::move(call));
  if (!done) co_return fail(std::move(done.error()));
  std::vector<std::uint64_t> numbers;
  for (std::size_t at = 0; at < 5; ++at) {
    const auto range = result_at<RangeResult>(done->results, at);
    if (!range) co_return fail(range.error());
    numbers.push_back(range->count);
  }
  QueueCounts counts{numbers[0], numbers[3], numbers[2], 0, numbers[4], {}, done->header.revision};
  counts.returning = numbers[1] - std::min(numbers[1], counts.taken + counts.delayed);
  const auto first = result_at<RangeResult>(done->results, 5);
  if (first && !first->kvs.empty()) counts.first = item_from_json(first->kvs.front().value);
  co_return counts;
}

}  // namespace conclave::recipes::core
