#include "conclave/recipes_core/queue_transaction.hpp"

#include <algorithm>
#include <set>

#include "conclave/base/assert.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::recipes::core {
namespace {

/// The key of the item, if push_op() has made `op`.
const std::string* item_key_of(const Op& op) {
  const auto* const txn = std::get_if<Txn>(&op.body);
  if (txn == nullptr || txn->compares.size() != 1 || txn->failure.size() != 1) return nullptr;
  const std::string& key = txn->compares.front().keys.begin;
  return key.starts_with(key_of("queue", "")) && key.contains("//item/") ? &key : nullptr;
}

std::string id_in(const std::string& item_key) { return item_key.substr(item_key.rfind('/') + 1); }

bool has_writes(const std::vector<Op>& ops) {
  return std::ranges::any_of(ops, [](const Op& op) {
    const auto* const txn = std::get_if<Txn>(&op.body);
    return txn == nullptr ? !std::holds_alternative<RangeOp>(op.body) : has_writes(txn->success) || has_writes(txn->failure);
  });
}

void flatten_into(Txn& whole, std::vector<Op> ops) {
  for (Op& op : ops) {
    auto* const txn = std::get_if<Txn>(&op.body);
    if (txn == nullptr || item_key_of(op) != nullptr || has_writes(txn->failure)) {
      whole.then(std::move(op));
      continue;
    }
    std::ranges::move(txn->compares, std::back_inserter(whole.compares));
    flatten_into(whole, std::move(txn->success));
  }
}

Task<Result<bool>> was_created_at(Store& store, std::string key, Revision revision, Call call) {
  RangeOp row = row_of(std::move(key));
  row.keys_only = true;
  row.at = revision;
  const auto found = co_await execute<RangeResult>(store, newest(std::move(row)), std::move(call));
  if (!found) co_return fail(Errc::unknown_outcome, "the write took effect, but its result was lost: " + found.error().message());
  co_return !found->kvs.empty() && found->kvs.front().create_revision == revision;
}

}  // namespace

Result<Op> push_op(const QueueKeys& keys, PushRequest request, std::string owner, std::int64_t wall_millis) {
  CONCLAVE_ASSERT(!request.id.empty());
  if (request.delay != milliseconds::zero()) return fail(Errc::invalid_argument, "a push in a transaction cannot have a delay");
  if (const auto valid = check_push(request); !valid) return fail(valid.error());
  ItemRecord record;
  record.item = request.id;
  record.priority = request.priority;
  record.attempts_max = request.attempts_max;
  record.owner = std::move(owner);
  record.at_millis = wall_millis;
  const std::string key = keys.item(record.item);
  Txn txn;
  txn.when(Compare::missing(key)).then(PutOp{key, std::move(request.body)}).then(put_ready(keys, record));
  txn.otherwise(RangeOp{.keys = Keys::one(key), .count_only = true});
  return Op(std::move(txn));
}

Txn all_or_nothing(std::vector<Op> ops) {
  Txn whole;
  flatten_into(whole, std::move(ops));
  return whole;
}

Result<std::vector<PushInTxn>> pushes_in(const Txn& txn) {
  std::vector<PushInTxn> pushes;
  std::set<std::string_view> keys;
  for (std::size_t position = 0; position < txn.success.size(); ++position) {
    const std::string* const key = item_key_of(txn.success[position]);
    if (key == nullptr) continue;
    if (!keys.insert(*key).second) return fail(Errc::invalid_argument, "two pushes have the id '" + id_in(*key) + "'");
    pushes.push_back({position, *key});
  }
  for (const Op& op : txn.success) {
    const auto* const erase = std::get_if<DeleteOp>(&op.body);
    if (erase != nullptr && keys.contains(erase->keys.begin))
      return fail(Errc::invalid_argument,
                  "a push has the id '" + id_in(erase->keys.begin) + "' of the acknowledged item; use another");
  }
  return pushes;
}

Task<Result<Applied>> applied_with(Store& store, std::vector<PushInTxn> pushes, Reply reply, Call call) {
  Applied applied{reply.header.revision, {}};
  auto* const txn = std::get_if<TxnResult>(&reply.body);
  for (const PushInTxn& push : pushes) {
    Result<bool> is_new = false;
    if (txn != nullptr)
      is_new = result_at<TxnResult>(txn->results, push.position).transform([](const TxnResult& one) { return one.succeeded; });
    else
      is_new = co_await was_created_at(store, push.item_key, applied.revision, call);
    if (!is_new) co_return fail(is_new.error());
    applied.pushed.push_back({id_in(push.item_key), *is_new});
  }
  co_return applied;
}

}  // namespace conclave::recipes::core
