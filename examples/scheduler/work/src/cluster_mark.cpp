#include "cluster_mark.hpp"

#include <algorithm>
#include <array>

#include "conclave/recipes_core/place.hpp"
#include "conclave/scheduler_core/records.hpp"
#include "reads.hpp"

namespace conclave::scheduler {

using namespace recipes::core;

namespace {

/// A restore or a recovery raises the revision by at least this much (engine/first_revision.hpp).
constexpr std::uint64_t restore_revision_jump = 1'000'000'000;

/// For data of 0.6.0, which has no cluster id: whether the revision has jumped since a job or a schedule last changed.
Task<Result<bool>> has_revision_jumped(Store& store, Keys keys, Call call) {
  Revision now;
  Revision newest_change;
  for (const std::string& prefix : std::array{keys.job(""), keys.schedule("")}) {
    const Result<std::vector<KeyValue>> rows = co_await rows_under(store, prefix, now, call);
    if (!rows) co_return fail(rows.error());
    for (const KeyValue& row : *rows) newest_change = std::max(newest_change, row.mod_revision);
  }
  co_return !newest_change.is_zero() && now.value() - newest_change.value() >= restore_revision_jump;
}

}  // namespace

Task<Result<bool>> mark_cluster(Store& store, Keys keys, Call call) {
  const auto stored = co_await execute<RangeResult>(store, newest(row_of(keys.cluster())), call);
  if (!stored) co_return fail(stored.error());
  const std::string own = "\"" + to_string(stored->header.cluster) + "\"";
  const bool is_first = stored->kvs.empty();
  if (!is_first && stored->kvs.front().value == own) co_return true;
  Result<bool> is_restored = true;
  if (is_first) is_restored = co_await has_revision_jumped(store, keys, call);
  if (!is_restored) co_return fail(is_restored.error());
  // If the comparison fails, another program has just done the same.
  Txn txn;
  txn.when(is_first ? Compare::missing(keys.cluster())
                    : Compare::mod_revision_is(keys.cluster(), stored->kvs.front().mod_revision));
  txn.then(PutOp{keys.cluster(), own});
  if (*is_restored) txn.then(PutOp{keys.restore_noticed(), to_json(MomentRecord{store.wall_millis()})});
  const Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, std::move(call));
  if (!reply) co_return fail(reply.error());
  co_return true;
}

Task<Result<bool>> mark_rollback(Store& store, Keys keys, std::int64_t after_ms, Call call) {
  const Result<Picture> picture = co_await picture_of(store, keys, {keys.restore()}, call);
  if (!picture) co_return fail(picture.error());
  const Restore::Moment& noticed = picture->restore.noticed;
  if (noticed.at_ms > after_ms) co_return true;
  Txn txn;
  txn.when(noticed.revision.is_zero() ? Compare::missing(keys.restore_noticed())
                                      : Compare::mod_revision_is(keys.restore_noticed(), noticed.revision));
  txn.then(PutOp{keys.restore_noticed(), to_json(MomentRecord{store.wall_millis()})});
  const Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, std::move(call));
  if (!reply) co_return fail(reply.error());
  co_return true;
}

}  // namespace conclave::scheduler
