// Finds out from the history what became of an acknowledgement or a rejection whose response was lost.
#include "conclave/recipes_core/waiting.hpp"
#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

/// The key without its value at `at`, which is now if it is zero. Its revisions are zero if it does not exist then.
Task<Result<KeyValue>> key_at(Store& store, std::string key, Revision at, Call call) {
  RangeOp row = row_of(std::move(key));
  row.keys_only = true;
  row.at = at;
  const auto found = co_await execute<RangeResult>(store, newest(std::move(row)), std::move(call));
  if (!found) co_return fail(found.error());
  co_return found->kvs.empty() ? KeyValue() : found->kvs.front();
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

struct ClaimEnd {
  enum class Kind : std::uint8_t { none, acknowledged, rejected };
  Kind kind = Kind::none;
  Revision revision{};
};

/// What the write that deleted the claim did. Only an acknowledgement deletes the item with it, and only a rejection changes the
/// item's record with it. A claim whose lease ends is deleted alone.
Task<Result<ClaimEnd>> end_of(Store& store, QueueKeys keys, Guard claim, Call call) {
  const Result<KeyValue> now = co_await key_at(store, claim.key, Revision(), call);
  if (!now) co_return fail(now.error());
  if (now->create_revision == claim.create_revision) co_return ClaimEnd();
  // A guard that never was a claim has no deletion to wait for.
  const Result<KeyValue> start = co_await key_at(store, claim.key, claim.create_revision, call);
  if (!start && start.error().code != Errc::future_revision) co_return fail(start.error());
  if (!start || start->create_revision.is_zero() || start->create_revision != claim.create_revision) co_return ClaimEnd();
  const Result<Revision> deleted = co_await deletion_of(store, claim.key, claim.create_revision, call);
  if (!deleted) co_return fail(deleted.error());
  const std::string id = item_of_claim(keys, claim.key);
  const Result<KeyValue> item = co_await key_at(store, keys.item(id), *deleted, call);
  if (!item) co_return fail(item.error());
  if (item->create_revision.is_zero()) co_return ClaimEnd{ClaimEnd::Kind::acknowledged, *deleted};
  const Result<KeyValue> record = co_await key_at(store, keys.held_item(id), *deleted, call);
  if (!record) co_return fail(record.error());
  const bool is_rejected = record->create_revision.is_zero() || record->mod_revision == *deleted;
  co_return is_rejected ? ClaimEnd{ClaimEnd::Kind::rejected, *deleted} : ClaimEnd();
}

Result<Revision> result_of_repeat(const Result<ClaimEnd>& found, ClaimEnd::Kind wanted, Error fenced) {
  if (!found)
    return fail(Errc::unknown_outcome,
                "the item is no longer held, and an earlier call may have taken effect: " + found.error().message());
  if (found->kind != wanted) return fail(std::move(fenced));
  return found->revision;
}

}  // namespace

Task<Result<Revision>> find_acknowledgement(Store& store, QueueKeys keys, Guard claim, Error fenced, Call call) {
  // An item that still exists was not acknowledged, whatever is left of the history.
  const Result<KeyValue> item = co_await key_at(store, keys.item(item_of_claim(keys, claim.key)), Revision(), call);
  if (item && !item->create_revision.is_zero() && item->create_revision < claim.create_revision) co_return fail(std::move(fenced));
  const Result<ClaimEnd> found = co_await end_of(store, std::move(keys), std::move(claim), std::move(call));
  co_return result_of_repeat(found, ClaimEnd::Kind::acknowledged, std::move(fenced));
}

Task<Result<Revision>> find_rejection(Store& store, QueueKeys keys, Guard claim, Error fenced, Call call) {
  const Result<ClaimEnd> found = co_await end_of(store, std::move(keys), std::move(claim), std::move(call));
  co_return result_of_repeat(found, ClaimEnd::Kind::rejected, std::move(fenced));
}

}  // namespace conclave::recipes::core
