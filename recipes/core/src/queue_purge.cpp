#include <algorithm>

#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

constexpr std::size_t purges_per_write = 30;
static_assert(4 * purges_per_write <= limits::txn_ops_min, "each takes up to four operations");

/// Deletes the item of the record `row`, if the record is unchanged, no consumer holds it, and it was pushed by revision `began`.
Txn purge_of(const QueueKeys& keys, const KeyValue& row, Revision began) {
  Txn txn;
  txn.when(Compare::mod_revision_is(row.key, row.mod_revision)).then(DeleteOp{Keys::one(row.key), false});
  const auto record = item_from_json(row.value);
  if (!record) return txn;
  txn.when(no_key_under(keys.claims(record->item)))
      .when({Keys::one(keys.item(record->item)), Compare::Target::create, Compare::Relation::less, began.value() + 1, {}})
      .then(DeleteOp{Keys::one(keys.item(record->item)), false})
      .then(DeleteOp{Keys::one(keys.delay(record->item)), false});
  return txn;
}

struct PurgeProgress {
  Revision began;
  std::uint64_t purged = 0;
};

/// One pass over the records under `prefix`, up to the last one that was there when the pass began.
Task<Result<bool>> purge_prefix(Store& store, QueueKeys keys, std::string prefix, PurgeProgress& progress, Call call) {
  RangeOp last;
  last.keys = Keys::prefix(prefix);
  last.sort_order = SortOrder::descending;
  last.limit = 1;
  const auto found = co_await execute<RangeResult>(store, newest(std::move(last)), call);
  if (!found) co_return fail(found.error());
  if (progress.began.is_zero()) progress.began = found->header.revision;
  if (found->kvs.empty()) co_return true;
  RangeOp page;
  page.keys = Keys::range(prefix, found->kvs.front().key + '\0');
  page.limit = purges_per_write;
  while (true) {
    auto rows = co_await execute<RangeResult>(store, newest(page), call);
    if (!rows) co_return fail(std::move(rows.error()));
    if (rows->kvs.empty()) co_return true;
    Txn txn;
    for (const KeyValue& row : rows->kvs) txn.then(purge_of(keys, row, progress.began));
    const auto written = co_await execute<TxnResult>(store, Write{std::move(txn), {}}, call);
    if (!written) co_return fail(written.error());
    for (const OpResult& result : written->results)
      if (const auto* one = std::get_if<TxnResult>(&result.body); one != nullptr && one->succeeded) ++progress.purged;
    if (!rows->more) co_return true;
    page.keys.begin = std::move(rows->next_key);
  }
}

}  // namespace

/// The held items come first: one whose delay ends meanwhile moves among the ready ones.
Task<Result<std::uint64_t>> purge_items(HubPtr hub, QueueKeys keys, bool dead, Call call) {
  std::vector<std::string> prefixes;
  prefixes.push_back(dead ? keys.dead() : keys.held_items());
  if (!dead) prefixes.push_back(keys.ready());
  PurgeProgress progress;
  for (const std::string& prefix : prefixes) {
    const Result<bool> done = co_await purge_prefix(hub->store(), keys, prefix, progress, call);
    if (done) continue;
    if (progress.purged == 0) co_return fail(done.error());
    co_return fail(Errc::unknown_outcome,
                   "the purge stopped after " + std::to_string(progress.purged) + " items; repeat it: " + done.error().message());
  }
  co_return progress.purged;
}

}  // namespace conclave::recipes::core
