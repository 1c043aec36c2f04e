// Finds out from the history what became of an acknowledgement whose response was lost.
#include "conclave/recipes_core/waiting.hpp"
#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

/// Zero if the key does not exist at `at`, which is now if it is zero.
Task<Result<Revision>> creation_of(Store& store, std::string key, Revision at, Call call) {
  RangeOp row = row_of(std::move(key));
  row.keys_only = true;
  row.at = at;
  auto reading = execute<RangeResult>(store, newest(std::move(row)), std::move(call));
  const auto found = co_await std::move(reading);
  if (!found) co_return fail(found.error());
  co_return found->kvs.empty() ? Revision() : found->kvs.front().create_revision;
}

/// The key must have been deleted after `after`.
Task<Result<Revision>> deletion_of(Store& store, std::string key, Revision after, Call call) {
  const auto revision = std::make_shared<Revision>();
  Waiting waiting(store, call);
  const auto on_notice = [revision, promise = waiting.promise()](const WatchNotice& notice) {
    if (const auto* ended = std::get_if<WatchEnded>(&notice)) return promise->set(fail(ended->reason));
    const auto* events = std::get_if<WatchEvents>(&notice);
    if (events == nullptr || promise->is_set()) return;
    *revision = events->revision;
    promise->set(true);
  };
  WatchOptions options;
  options.keys = Keys::one(std::move(key));
  options.from = after.next();
  options.no_put = true;
  const WatchHold watch(store, store.watch(std::move(options), on_notice));
  const Result<bool> found = co_await waiting.wait();
  if (!found) co_return fail(found.error());
  co_return *revision;
}

/// Only an acknowledgement deletes an item that has a claim, and an item has one claim at a time.
Task<Result<bool>> was_acknowledged(Store& store, std::string item_key, Guard claim, Call call) {
  auto reading_item = creation_of(store, item_key, Revision(), call);
  const Result<Revision> item = co_await std::move(reading_item);
  if (!item) co_return fail(item.error());
  if (!item->is_zero() && *item < claim.create_revision) co_return false;
  // A guard that never was a claim has no deletion to wait for.
  auto reading_start = creation_of(store, claim.key, claim.create_revision, call);
  const Result<Revision> start = co_await std::move(reading_start);
  if (!start && start.error().code != Errc::future_revision) co_return fail(start.error());
  if (!start || start->is_zero() || *start != claim.create_revision) co_return false;
  auto searching = deletion_of(store, item_key, claim.create_revision, call);
  const Result<Revision> deleted = co_await std::move(searching);
  if (!deleted) co_return fail(deleted.error());
  auto reading_claim = creation_of(store, claim.key, deleted->prev(), call);
  const Result<Revision> claimed = co_await std::move(reading_claim);
  if (!claimed) co_return fail(claimed.error());
  co_return *claimed == claim.create_revision;
}

}  // namespace

Task<Result<bool>> find_acknowledgement(Store& store, QueueKeys keys, Guard claim, Error fenced, Call call) {
  auto searching = was_acknowledged(store, keys.item(item_of_claim(keys, claim.key)), claim, std::move(call));
  const Result<bool> found = co_await std::move(searching);
  if (!found)
    co_return fail(Errc::unknown_outcome,
                   "the item is no longer held, and an earlier acknowledgement may have taken effect: " + found.error().message());
  if (!*found) co_return fail(std::move(fenced));
  co_return true;
}

}  // namespace conclave::recipes::core
