#include "conclave/recipes_core/update.hpp"

#include <algorithm>

#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/place.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

constexpr std::size_t update_keys_max = limits::txn_ops_min;

struct ReadKeys {
  Update::Values values;
  Revision revision;
};

Task<Result<ReadKeys>> read_keys(Store& store, const Update& update, Call call) {
  Txn txn;
  for (const std::string& key : update.keys) txn.then(row_of(key));
  Read read;
  read.query = std::move(txn);
  read.guards = update.guards;
  auto rows = co_await execute<TxnResult>(store, std::move(read), std::move(call));
  if (!rows) co_return fail(std::move(rows.error()));
  ReadKeys found;
  found.revision = rows->header.revision;
  for (std::size_t i = 0; i < update.keys.size(); ++i) {
    auto row = result_at<RangeResult>(rows->results, i);
    if (!row) co_return fail(std::move(row.error()));
    found.values.push_back(row->kvs.empty() ? std::nullopt : std::optional(std::move(row->kvs.front())));
  }
  co_return found;
}

/// A random pause that grows with the conflicts, so that many writers do not all collide again.
Duration conflict_pause(Store& store, unsigned conflicts) {
  const std::uint64_t micros_max = std::uint64_t{250} << std::min(conflicts, 7U);
  return microseconds(static_cast<std::int64_t>(store.random() % micros_max));
}

}  // namespace

Task<Result<Revision>> update(Store& store, Update update, Call call) {
  if (update.keys.empty() || update.keys.size() > update_keys_max)
    co_return fail(Errc::invalid_argument, "an update must read 1 to " + std::to_string(update_keys_max) + " keys");
  call = with_time_to_ask(store, std::move(call));
  for (unsigned conflicts = 0;; ++conflicts) {
    Result<ReadKeys> found = co_await read_keys(store, update, call);
    if (!found) co_return fail(std::move(found.error()));
    Txn txn;
    for (std::size_t i = 0; i < (mutants::compare_first_key_only ? 1 : update.keys.size()); ++i)
      txn.when(Compare::mod_revision_is(update.keys[i], found->values[i] ? found->values[i]->mod_revision : Revision()));
    Result<std::vector<Op>> changes = co_await update.compute(std::move(found->values));
    if (!changes) co_return fail(std::move(changes.error()));
    if (changes->empty()) co_return found->revision;
    if (!call.stop->raised() && store.now() >= call.deadline)
      co_return fail(deadline_passed, "the update timed out; nothing was written");
    txn.success = std::move(*changes);
    const Result<Reply> reply = co_await execute(store, Write{std::move(txn), update.guards}, call);
    if (!reply) co_return fail(reply.error());  // never repeated here: after an unknown outcome that could apply it twice
    if (txn_succeeded(*reply).value_or(false)) co_return reply->header.revision;
    const Result<bool> rested = co_await pause(store, conflict_pause(store, conflicts), call);
    if (call.no_wait || (!rested && rested.error().code == deadline_passed))
      co_return fail(deadline_passed, "other clients changed the keys until the timeout; nothing was written");
    if (!rested) co_return fail(rested.error());
  }
}

}  // namespace conclave::recipes::core
