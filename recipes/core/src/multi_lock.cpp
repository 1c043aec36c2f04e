#include "conclave/recipes_core/multi_lock.hpp"

#include "mutants.hpp"
#include "waiter.hpp"

namespace conclave::recipes::core {
namespace {

Task<Result<bool>> await_one_lock(PlacePtr place, std::string directory, Call call) {
  Waiter waiter(place, WaitQueue{directory});
  Result<bool> turn = co_await await_turn(place, std::move(directory), 1, call);
  Result<bool> held = co_await waiter.take_turn(std::move(turn), call);
  co_return held;
}

/// Waits for the turn of each place that had others before it. The waits run side by side, because a turn that is not taken in time
/// is lost.
Task<Result<bool>> await_turns(std::vector<PlacePtr> places, std::vector<std::string> directories, std::vector<OpResult> counts,
                               Call call) {
  std::vector<std::size_t> busy;
  for (std::size_t i = 0; i < (mutants::await_first_lock_only ? 1 : places.size()); ++i)
    if (const auto before = result_at<RangeResult>(counts, i); !before || before->count > 0) busy.push_back(i);
  if (busy.empty()) co_return true;
  const Call each{call.deadline, std::make_shared<Signal>(), call.no_wait};
  if (call.stop->raised()) each.stop->raise();
  const Subscription on_stop = call.stop->on_raise([stop = each.stop] { stop->raise(); });
  const auto all = std::make_shared<Promise<Result<bool>>>();
  const auto left = std::make_shared<std::size_t>(busy.size());
  for (const std::size_t i : busy) {
    start(await_one_lock(places[i], directories[i], each), [all, left](Result<bool> held) {
      if (!held || --*left == 0) all->set(std::move(held));
    });
  }
  Result<bool> turns = co_await all->wait();
  each.stop->raise();
  if (!turns) co_return turns;
  // Somebody may have deleted one key while this waited for another.
  Txn check;
  for (const PlacePtr& place : places) check.when(Compare::create_revision_is(place->key(), place->token()));
  Read read;
  read.query = std::move(check);
  const auto there = co_await execute<TxnResult>(places.front()->hub().store(), std::move(read), call);
  if (!there) co_return fail(there.error());
  if (!there->succeeded || !places.front()->is_kept())
    co_return fail(lease_lost, "the lease or a key was lost while waiting; nothing was acquired");
  co_return true;
}

/// A timeout of zero is how several locks are tried, and it would end before a dead waiter is noticed.
Task<bool> skip_dead_waiters(Store& store, std::string directory, Call call) {
  call.no_wait = false;
  while (true) {
    const auto oldest = co_await execute<RangeResult>(store, newest(oldest_of(directory, 1)), call);
    if (!oldest) co_return false;
    const bool skipped = co_await skip_dead_waiter(store, *oldest, 1, oldest->header.revision, call);
    if (!skipped) co_return true;
  }
}

/// One write joins all queues at one revision. So any two callers stand in the same order in every queue that they share, and the
/// oldest caller never waits for a younger one: there is no cycle.
Task<Result<std::vector<PlacePtr>>> lock_all_once(HubPtr hub, KeeperOptions keeper, std::vector<std::string> directories,
                                                  std::string note, Call call) {
  for (std::size_t i = 0; call.no_wait && i < directories.size(); ++i) {
    (void)co_await skip_dead_waiters(hub->store(), directories[i], call);
  }
  PlaceRequest request;
  request.directory = directories.front();
  request.value = to_json(Record{keeper.owner, note, hub->store().wall_millis(), 1, {}});
  for (const std::string& directory : directories) request.reads.emplace_back(count_of(directory));
  for (std::size_t i = 1; i < directories.size(); ++i) request.further.push_back({directories[i]});
  Result<Entered> entered = co_await enter(hub, hub->keeper(keeper), std::move(request), call);
  if (!entered) co_return fail(std::move(entered.error()));
  std::vector<PlacePtr> places = std::move(entered->further);
  places.insert(places.begin(), entered->place);
  Result<bool> held = co_await await_turns(places, std::move(directories), std::move(entered->reads), call);
  if (held) co_return places;
  for (const PlacePtr& place : places) place->mark_unused();
  co_return fail(why_wait_failed(*places.front(), std::move(held.error())));
}

}  // namespace

Task<Result<std::vector<PlacePtr>>> lock_all(HubPtr hub, KeeperOptions keeper, std::vector<std::string> directories,
                                             std::string note, Call call) {
  return outlast_outages<std::vector<PlacePtr>>(
      hub->store(), std::move(call),
      [hub, keeper, directories, note](const Call& attempt) { return lock_all_once(hub, keeper, directories, note, attempt); });
}

}  // namespace conclave::recipes::core
