#include "conclave/recipes_core/barrier.hpp"

#include "conclave/base/parse_number.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

PutOp put(std::string key, std::string value) {
  PutOp op;
  op.key = std::move(key);
  op.value = std::move(value);
  return op;
}

WatchOptions changes_of(Keys keys, Revision seen) {
  WatchOptions options;
  options.keys = std::move(keys);
  options.from = seen.next();
  return options;
}

/// A write after which the key is as it should be, whether a compare held or not.
Task<Result<bool>> send(Store& store, Request request, Call call) {
  Result<Reply> reply = co_await execute(store, std::move(request), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

using Ends = std::function<bool(const Event&)>;

/// Waits for an event that ends the wait. What it saw counts, also if it is over when the program hears of it. False: history was
/// lost, look again.
Task<Result<bool>> await_event(Store& store, WatchOptions options, Ends ends, KeptLeasePtr lease, Call call) {
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  Waiting waiting(store, call, lease);
  const auto notice = [promise = waiting.promise(), ends = std::move(ends)](const WatchNotice& told) {
    if (const auto* ended = std::get_if<WatchEnded>(&told)) {
      if (ended->reason.code == Errc::compacted) return promise->set(false);
      return promise->set(fail(ended->reason));
    }
    const auto* events = std::get_if<WatchEvents>(&told);
    if (events == nullptr || promise->is_set()) return;
    bool over = false;
    for (const Event& event : events->events) over = ends(event) || over;
    if (over) promise->set(true);
  };
  const WatchHold watch(store, store.watch(std::move(options), notice));
  Result<bool> result = co_await waiting.wait();
  co_return result;
}

}  // namespace

// --- Barrier
// ----------------------------------------------------------------------------------------------------------------------

Task<Result<bool>> Barrier::put_key(Barrier self, Call call) {
  Txn txn;
  txn.when(Compare::missing(self.key_)).then(put(self.key_, "closed"));
  Result<bool> sent = co_await send(self.hub_->store(), Request(Write{std::move(txn), {}}), call);
  co_return sent;
}

Task<Result<bool>> Barrier::erase_key(Barrier self, Call call) {
  DeleteOp erase;
  erase.keys = Keys::one(self.key_);
  Result<bool> sent = co_await send(self.hub_->store(), Request(Write{std::move(erase), {}}), call);
  co_return sent;
}

Task<Result<bool>> Barrier::await_open(Barrier self, Call call) {
  Store& store = self.hub_->store();
  for (bool is_closed = false;; is_closed = true) {
    auto row = co_await execute<RangeResult>(store, newest(row_of(self.key_)), call);
    if (const auto going = may_go_on(store, call); is_closed && !row && !going) co_return fail(going.error());
    if (!row) co_return fail(std::move(row.error()));
    if (row->kvs.empty()) co_return true;
    WatchOptions options = changes_of(Keys::one(self.key_), row->header.revision);
    options.no_put = true;
    options.keys_only = true;
    const auto is_open = [](const Event& event) { return event.kind == EventKind::erase; };
    Result<bool> opened = co_await await_event(store, std::move(options), is_open, nullptr, call);
    if (!opened || *opened) co_return opened;
  }
}

// --- Number
// -----------------------------------------------------------------------------------------------------------------------

Task<Result<Number::Seen>> Number::look(Number self, Call call) {
  auto row = co_await execute<RangeResult>(self.hub_->store(), newest(row_of(self.key_)), call);
  if (!row) co_return fail(std::move(row.error()));
  Seen seen;
  seen.value = self.initial_;
  seen.revision = row->header.revision;
  if (row->kvs.empty()) co_return seen;
  const auto value = parse_whole_number<std::int64_t>(row->kvs.front().value);
  if (!value) co_return fail(Errc::malformed, "the value of " + self.key_ + " is not a number");
  seen.value = *value;
  seen.mod = row->kvs.front().mod_revision;
  co_return seen;
}

Task<Result<std::int64_t>> Number::read(Number self, Call call) {
  Result<Seen> seen = co_await look(self, call);
  if (!seen) co_return fail(std::move(seen.error()));
  co_return seen->value;
}

Task<Result<std::int64_t>> Number::change(Number self, std::int64_t delta, std::int64_t floor, Call call) {
  while (true) {
    Result<Seen> seen = co_await look(self, call);
    if (!seen) co_return fail(std::move(seen.error()));
    std::int64_t value = 0;
    if (__builtin_add_overflow(seen->value, delta, &value))
      co_return fail(Errc::invalid_argument, "the sum overflows a 64-bit integer");
    value = std::max(value, floor);
    Txn txn;
    if (!mutants::add_unseen) txn.when(Compare::mod_revision_is(self.key_, seen->mod));
    txn.then(put(self.key_, std::to_string(value)));
    Result<Reply> reply = co_await execute(self.hub_->store(), Request(Write{std::move(txn), {}}), call);
    if (!reply) co_return fail(std::move(reply.error()));
    const auto succeeded = txn_succeeded(*reply);
    if (!succeeded) co_return unexpected_response();
    if (*succeeded) co_return value;
  }
}

Task<Result<bool>> Number::write(Number self, std::int64_t value, Call call) {
  Result<bool> sent = co_await send(self.hub_->store(), Request(Write{put(self.key_, std::to_string(value)), {}}), call);
  co_return sent;
}

Task<Result<bool>> Number::await(Number self, std::int64_t value, Call call) {
  Store& store = self.hub_->store();
  for (bool is_greater = false;; is_greater = true) {
    Result<Seen> seen = co_await look(self, call);
    if (const auto going = may_go_on(store, call); is_greater && !seen && !going) co_return fail(going.error());
    if (!seen) co_return fail(std::move(seen.error()));
    if (seen->value <= value) co_return true;
    const auto reached = [value, initial = self.initial_](const Event& event) {
      const auto now = event.kind == EventKind::put ? parse_whole_number<std::int64_t>(event.kv.value) : std::optional(initial);
      return now && *now <= value;
    };
    Result<bool> changed = co_await await_event(store, changes_of(Keys::one(self.key_), seen->revision), reached, nullptr, call);
    if (!changed || *changed) co_return changed;
  }
}

// --- DoubleBarrier
// ----------------------------------------------------------------------------------------------------------------

Task<Result<bool>> DoubleBarrier::await_count(DoubleBarrier self, Present present, bool all, KeptLeasePtr lease, Call call) {
  const auto there = std::make_shared<std::set<std::string>>(std::move(present.keys));
  const auto reached = [there, all, parties = self.parties_] { return all ? there->size() >= parties : there->empty(); };
  if (reached()) co_return true;
  const auto ends = [there, reached, all](const Event& event) {
    if (event.kind == EventKind::put)
      there->insert(event.kv.key);
    else if (!all || !mutants::count_who_left)
      there->erase(event.kv.key);
    return reached();
  };
  WatchOptions options = changes_of(Keys::prefix(self.directory_), present.revision);
  options.keys_only = true;
  Result<bool> result = co_await await_event(self.hub_->store(), std::move(options), ends, lease, call);
  co_return result;
}

Task<Result<DoubleBarrier::Present>> DoubleBarrier::list(DoubleBarrier self, Call call) {
  auto rows = co_await list_prefix(self.hub_->store(), self.directory_, call);
  if (!rows) co_return fail(std::move(rows.error()));
  Present present;
  present.revision = rows->revision;
  for (const KeyValue& kv : rows->kvs) present.keys.insert(kv.key);
  co_return present;
}

Task<Result<PlacePtr>> DoubleBarrier::come_in(DoubleBarrier self, Call call) {
  PlaceRequest request;
  request.directory = self.directory_;
  Record record;
  record.owner = self.keeper_.owner;
  record.at_millis = self.hub_->store().wall_millis();
  request.value = to_json(record);
  request.reads.emplace_back(rows_of(self.directory_));
  Result<Entered> entered = co_await core::enter(self.hub_, self.hub_->keeper(self.keeper_), std::move(request), call);
  if (!entered) co_return fail(std::move(entered.error()));
  const PlacePtr place = entered->place;
  Present present;
  present.revision = entered->revision;
  bool known = false;
  if (const auto rows = result_at<RangeResult>(entered->reads, 0); rows && !rows->more) {
    for (const KeyValue& kv : rows->kvs) present.keys.insert(kv.key);
    present.keys.insert(place->key());
    known = true;
  }
  while (true) {
    if (!known) {
      Result<Present> listed = co_await list(self, call);
      if (!listed) co_return fail(std::move(listed.error()));
      present = std::move(*listed);
    }
    Result<bool> reached = co_await await_count(self, present, true, place->lease(), call);
    if (!reached) co_return fail(why_wait_failed(*place, std::move(reached.error())));
    if (*reached) co_return place;
    known = false;
  }
}

Task<Result<bool>> DoubleBarrier::go_out(DoubleBarrier self, PlacePtr place, Call call) {
  Result<bool> left = co_await Place::leave(place, call);
  if (!left) co_return left;
  while (true) {
    Result<Present> listed = co_await list(self, call);
    if (!listed) co_return fail(std::move(listed.error()));
    Result<bool> reached = co_await await_count(self, std::move(*listed), false, nullptr, call);
    if (!reached || *reached) co_return reached;
  }
}

}  // namespace conclave::recipes::core
