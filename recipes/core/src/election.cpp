#include "conclave/recipes_core/election.hpp"

#include <map>

namespace conclave::recipes::core {
namespace {

/// Whether they are versions of one candidate's key, and one of them only adds the mark of a waiter.
bool differ_by_mark(const KeyValue& one, const KeyValue& other) {
  const Record first = record_from_json(one.value);
  const Record second = record_from_json(other.value);
  return one.key == other.key && first.waiting_ttl_millis != second.waiting_ttl_millis && first.value == second.value;
}

/// The candidates as of one revision.
struct Candidates {
  std::map<Revision, KeyValue> by_age;
  std::map<std::string, Revision> ages;  ///< by key, because the event of a deletion has no create revision
  std::optional<KeyValue> told;
  bool told_once = false;

  void put(const KeyValue& kv) {
    by_age[kv.create_revision] = kv;
    ages[kv.key] = kv.create_revision;
  }
  void apply(const Event& event) {
    if (event.kind == EventKind::put) return put(event.kv);
    const auto age = ages.extract(event.kv.key);
    const auto found = age ? by_age.find(age.mapped()) : by_age.end();
    if (found != by_age.end() && found->second.key == event.kv.key) by_age.erase(found);
  }
  /// Whether the leader is another than was told last, or proclaims another thing.
  [[nodiscard]] bool changed() {
    std::optional<KeyValue> now;
    if (!by_age.empty()) now = by_age.begin()->second;
    const bool is_same = told_once && (now == told || (now && told && differ_by_mark(*now, *told)));
    told_once = true;
    told = std::move(now);
    return !is_same;
  }
  [[nodiscard]] std::optional<Seat> leader() const { return told ? std::optional(seat_of(*told)) : std::nullopt; }
};

/// Follows the candidates until the watch ends, and says why it did.
Task<Result<Error>> follow(Store& store, std::string directory, std::shared_ptr<Candidates> candidates, Revision seen,
                           Election::OnLeader on_leader, std::shared_ptr<Signal> stop) {
  const auto ended = std::make_shared<Promise<Result<Error>>>();
  WatchOptions options;
  options.keys = Keys::prefix(std::move(directory));
  options.from = seen.next();
  const WatchHold watch(store, store.watch(std::move(options), [=](const WatchNotice& notice) {
    if (const auto* end = std::get_if<WatchEnded>(&notice)) return ended->set(end->reason);
    const auto* events = std::get_if<WatchEvents>(&notice);
    if (events == nullptr) return;
    for (const Event& event : events->events) candidates->apply(event);
    if (candidates->changed()) on_leader(candidates->leader());
  }));
  const Subscription on_stop = stop->on_raise([ended] { ended->set(fail(Errc::cancelled)); });
  if (stop->raised()) co_return fail(Errc::cancelled);
  Result<Error> end = co_await ended->wait();
  co_return end;
}

/// The leader's own key with another value; its owner and note stay as `present` has them.
Request proclamation(Guard leader, std::string_view present, std::string value) {
  Record record = record_from_json(present);
  record.value = std::move(value);
  PutOp put;
  put.key = leader.key;
  put.value = to_json(record);
  put.lease = leader.lease;
  Write write;
  write.body = std::move(put);
  write.guards.push_back(std::move(leader));
  return Request(std::move(write));
}

}  // namespace

Task<Result<bool>> Election::proclaim(PlacePtr place, std::string value, Call call) {
  Result<Reply> reply =
      co_await execute(place->hub().store(), proclamation(place->guard(), place->value(), std::move(value)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

Task<Result<bool>> Election::proclaim_by_guard(Election self, Guard leader, std::string value, Call call) {
  if (!leader.key.starts_with(self.directory_) || leader.lease.is_zero())
    co_return fail(Errc::invalid_argument, "the guard does not belong to a candidate of this election");
  Store& store = self.hub_->store();
  auto row = co_await execute<RangeResult>(store, newest(row_of(leader.key)), call);
  if (!row) co_return fail(std::move(row.error()));
  if (row->kvs.empty()) co_return fail(Errc::fenced, "this candidate is no longer the leader");
  Request request = proclamation(std::move(leader), row->kvs.front().value, std::move(value));
  Result<Reply> written = co_await execute(store, std::move(request), call);
  if (!written) co_return fail(std::move(written.error()));
  co_return true;
}

Task<Result<std::optional<Seat>>> Election::leader_of(Election self, Call call) {
  RangeOp first = rows_of(self.directory_);
  first.limit = 1;
  auto range = co_await execute<RangeResult>(self.hub_->store(), newest(std::move(first)), call);
  if (!range) co_return fail(std::move(range.error()));
  std::optional<Seat> leader;
  if (!range->kvs.empty()) leader = seat_of(range->kvs.front());
  co_return leader;
}

/// Reads where things stand and follows from there; again after history was lost to compaction.
Detached Election::watch_leaders(Election self, OnLeader on_leader, std::shared_ptr<Signal> stop) {
  Store& store = self.hub_->store();
  const auto candidates = std::make_shared<Candidates>();
  Call call;
  call.stop = stop;
  while (!stop->raised()) {
    auto range = co_await list_prefix(store, self.directory_, call);
    if (stop->raised()) co_return;
    if (!range) {
      on_leader(fail(range.error()));
      co_return;
    }
    candidates->by_age.clear();
    candidates->ages.clear();
    for (const KeyValue& kv : range->kvs) candidates->put(kv);
    if (candidates->changed()) on_leader(candidates->leader());
    Result<Error> end = co_await follow(store, self.directory_, candidates, range->revision, on_leader, stop);
    if (!end) co_return;
    if (end->code == Errc::compacted) continue;
    on_leader(fail(*end));
    co_return;
  }
}

}  // namespace conclave::recipes::core
