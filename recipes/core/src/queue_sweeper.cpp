#include "conclave/recipes_core/queue_sweeper.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/record.hpp"
#include "due_items.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration pause_after_failure = milliseconds(500);
constexpr Duration patience = seconds(10);
constexpr unsigned workers_max = 16;
constexpr std::size_t swept_once_max = 1000;
constexpr int searches_per_sweep_max = 16;
constexpr std::size_t returns_per_write = 40;
static_assert(3 * returns_per_write <= limits::txn_ops_min, "each takes three operations and three compares");

bool any_under(const KeyMap& keys, const std::string& prefix) {
  const auto next = keys.lower_bound(prefix);
  return next != keys.end() && next->first.starts_with(prefix);
}

/// Puts the held item `row` back, if it still is the same and has neither a claim nor a delay.
Txn return_of(const QueueKeys& keys, const std::string& id, const KeyValue& row) {
  Txn txn;
  txn.when(Compare::mod_revision_is(row.key, row.mod_revision))
      .when(no_key_under(keys.claims(id)))
      .when(Compare::missing(keys.delay(id)))
      .then(DeleteOp{Keys::one(row.key), false});
  const auto record = item_from_json(row.value);
  txn.then(record && record->item == id ? put_orphan_back(keys, *record) : PutOp{keys.dead(id), row.value});
  return txn;
}

bool has_no_attempt_left(const ItemRecord& record) { return record.attempts > 0 && record.attempts >= record.attempts_max; }

std::vector<Op> returns_of(const QueueKeys& keys, const std::vector<KeyValue>& records) {
  std::vector<std::pair<std::tuple<bool, unsigned, std::int64_t>, const KeyValue*>> due;
  for (const KeyValue& kv : records) {
    const ItemRecord record = item_from_json(kv.value).value_or(ItemRecord());
    const bool dies = has_no_attempt_left(record);  // those must not crowd out the living
    due.push_back({{dies, priority_max - record.priority, record.at_millis}, &kv});
  }
  std::sort(due.begin(), due.end());
  due.resize(std::min(due.size(), swept_once_max));
  std::vector<Op> returns;
  for (const auto& [urgency, row] : due) returns.emplace_back(return_of(keys, id_of_held_key(keys, row->key), *row));
  return returns;
}

}  // namespace

Task<Result<bool>> sweep_once(Store& store, QueueKeys keys, Call call) {
  const auto dies = [](const KeyValue& kv) { return has_no_attempt_left(item_from_json(kv.value).value_or(ItemRecord())); };
  for (int searches = 0; searches < searches_per_sweep_max; ++searches) {
    const Result<DueItems> due = co_await find_due_items(store, keys, call);
    if (!due) co_return fail(due.error());
    std::vector<Op> returns = returns_of(keys, due->records);
    for (std::size_t next = 0; next < returns.size();) {
      Txn txn;
      while (next < returns.size() && txn.success.size() < returns_per_write) txn.then(std::move(returns[next++]));
      const Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, with_reserve(call, Reserve::all));
      if (!reply) co_return fail(reply.error());
    }
    if (!due->more || !std::ranges::all_of(due->records, dies)) break;  // else nothing has become ready yet
  }
  co_return true;
}

Sweeper::Sweeper(HubPtr hub, KeeperOptions keeper, QueueKeys keys)
    : hub_(std::move(hub)), keeper_(std::move(keeper)), keys_(std::move(keys)) {}

void Sweeper::start() {
  if (std::exchange(started_, true)) return;
  run(shared_from_this());
}

Detached Sweeper::run(SweeperPtr self) {
  Store& store = self->hub_->store();
  while (!self->stop_->raised() && !store.is_closed()) {
    (void)co_await serve(self);
    Result<bool> rested = co_await pause(store, pause_after_failure, Call{Instant::max(), self->stop_});
    if (!rested) co_return;
  }
}

/// Waits to be the oldest, and sweeps until the lease is lost.
Task<Result<bool>> Sweeper::serve(SweeperPtr self) {
  Store& store = self->hub_->store();
  const Call call{.stop = self->stop_, .reserve = Reserve::half};
  PlaceRequest request;
  request.directory = self->keys_.sweepers();
  request.value = to_json(Record{self->keeper_.owner, "", store.wall_millis(), 1, {}});
  Result<Entered> entered = co_await enter(self->hub_, self->hub_->keeper(self->keeper_), std::move(request), call);
  if (!entered) co_return fail(std::move(entered.error()));
  const PlacePtr place = entered->place;
  auto turn = co_await await_turn(place, self->keys_.sweepers(), 1, call);
  if (!turn) co_return fail(std::move(turn.error()));

  self->view_ = std::make_shared<View>(store, self->keys_.held());
  const Subscription on_change = self->view_->on_change([weak = self->weak_from_this()](const MirrorChange& change) {
    if (const auto sweeper = weak.lock()) sweeper->look_at(change);
  });
  self->view_->start();
  const auto over = std::make_shared<Promise<bool>>();
  {
    const Subscription on_lost = place->lease()->lost().on_raise([over] { over->set(true); });
    const Subscription on_stop = self->stop_->on_raise([over] { over->set(false); });
    // A closed client has no timers: the one that never rings tells.
    const Timer on_close(store, Instant::max(), [over] { over->set(false); });
    if (place->lease()->lost().raised() || self->stop_->raised()) over->set(false);
    co_await over->wait();
  }
  std::exchange(self->view_, nullptr)->stop();
  self->due_.clear();
  co_return true;
}

bool Sweeper::is_orphan(const KeyMap& keys, const std::string& id) const {
  return keys.contains(keys_.held_item(id)) && !keys.contains(keys_.delay(id)) && !any_under(keys, keys_.claims(id));
}

void Sweeper::look_at(const MirrorChange& change) {
  view_->mirror().look([&](const KeyMap& keys) {
    for (const KeyChange& step : change.keys) {
      std::string id = id_of_held_key(keys_, step.key);
      if (!id.empty() && is_orphan(keys, id)) due_.insert(std::move(id));
    }
  });
  while (workers_ < workers_max && workers_ < due_.size()) put_back_all(shared_from_this());
}

/// One of a few that put back what is due until nothing is.
Detached Sweeper::put_back_all(SweeperPtr self) {
  ++self->workers_;
  while (!self->due_.empty() && self->view_) {
    std::string id = self->due_.extract(self->due_.begin()).value();
    Result<bool> put = co_await put_back_one(self, id);
    if (put) continue;
    Result<bool> rested = co_await pause(self->hub_->store(), pause_after_failure, Call{Instant::max(), self->stop_});
    if (!rested) break;
    self->due_.insert(std::move(id));
  }
  --self->workers_;
}

/// One write. If the item is no orphan any more nothing happens; what made it none is told to the view too.
Task<Result<bool>> Sweeper::put_back_one(SweeperPtr self, std::string id) {
  Store& store = self->hub_->store();
  const auto row = self->view_ ? self->view_->mirror().get(self->keys_.held_item(id)) : std::nullopt;
  if (!row) co_return true;
  Txn txn = return_of(self->keys_, id, *row);
  const Call call{.deadline = store.now() + patience, .stop = self->stop_, .reserve = Reserve::all};
  Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

}  // namespace conclave::recipes::core
