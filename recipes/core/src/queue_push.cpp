#include <map>
#include <set>
#include <span>

#include "conclave/base/hex.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/recipes_core/run_together.hpp"
#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

/// Items are sent in writes of this size, which is halved while the members refuse it. A larger item has a write of its own.
constexpr std::size_t push_bytes_max = std::size_t{1} << 20U;

/// A larger item must be pushed alone: members that refuse it would have taken the items before it.
constexpr std::size_t batch_item_bytes_max = std::size_t{1536} << 10U;

std::string random_id(Store& store) {
  char bytes[16];
  for (const std::size_t at : {0U, 8U}) store_little_endian(bytes + at, store.random());
  return to_hex({bytes, sizeof bytes});
}

/// The puts of one item, and its position in the batch.
struct PlannedPush {
  std::size_t index = 0;
  std::vector<PutOp> puts;
  std::size_t unique = 1;  ///< the item is new if none of the keys of so many first puts exists
};

/// Where the write that begins with `pushes[begin]` ends.
std::size_t end_of_write(const std::vector<PlannedPush>& pushes, std::size_t begin, std::size_t bytes_max) {
  std::size_t operations = 0, bytes = 0, end = begin;
  for (; end < pushes.size(); ++end) {
    operations += pushes[end].puts.size();
    for (const PutOp& put : pushes[end].puts) bytes += 2 * put.key.size() + put.value.size();
    if (end > begin && (operations > limits::txn_ops_min || bytes > bytes_max)) break;
  }
  return end;
}

/// All of the items, unless one is in the queue already: then it tells which are.
Txn push_of(const std::vector<PlannedPush>& pushes, std::size_t begin, std::size_t end) {
  Txn txn;
  for (std::size_t i = begin; i < end; ++i) {
    for (const PutOp& put : std::span(pushes[i].puts).first(pushes[i].unique)) {
      RangeOp exists = row_of(put.key);
      exists.count_only = true;
      txn.when(Compare::missing(put.key)).otherwise(std::move(exists));
    }
    for (const PutOp& put : pushes[i].puts) txn.then(put);
  }
  return txn;
}

Task<Result<std::vector<Pushed>>> write_pushes(Store& store, std::vector<PlannedPush> pushes, std::vector<Pushed> pushed,
                                               Call call) {
  std::size_t bytes_max = push_bytes_max;
  for (std::size_t begin = 0; begin < pushes.size();) {
    const std::size_t end = end_of_write(pushes, begin, bytes_max);
    Result<Reply> reply = co_await execute(store, Write{push_of(pushes, begin, end), {}}, call);
    if (!reply && reply.error().code == Errc::too_large && end - begin > 1) {  // the members have a lower limit
      bytes_max /= 2;
      continue;
    }
    if (!reply && begin == 0) co_return fail(std::move(reply.error()));
    if (!reply)
      co_return fail(Errc::unknown_outcome, "the first " + std::to_string(pushes[begin].index) + " of " +
                                                std::to_string(pushed.size()) +
                                                " items were pushed, then: " + reply.error().message());
    if (txn_succeeded(*reply).value_or(true)) {
      begin = end;
      continue;
    }
    auto* txn = std::get_if<TxnResult>(&reply->body);
    for (std::size_t i = begin, result = 0; i < end; ++i) {
      std::uint64_t found = 0;
      for (std::size_t key = 0; txn != nullptr && key < pushes[i].unique; ++key)
        found += result_at<RangeResult>(txn->results, result++).value_or(RangeResult()).count;
      if (found > 0 || end - begin == 1) pushed[pushes[i].index].is_new = false;
    }
    std::erase_if(pushes, [&](const PlannedPush& push) { return !pushed[push.index].is_new; });
  }
  co_return pushed;
}

}  // namespace

Result<void> check_push(const PushRequest& request) {
  if (!request.id.empty())
    if (const auto valid = check_item_id(request.id); !valid) return valid;
  if (request.body.size() > limits::request_bytes_max)
    return fail(Errc::too_large, "the item has too many bytes; the limit is " + std::to_string(limits::request_bytes_max));
  if (request.priority > priority_max) return fail(Errc::invalid_argument, "the priority must be at most 99");
  if (request.attempts_max == 0) return fail(Errc::invalid_argument, "the maximum number of attempts must be at least 1");
  if (request.delay < milliseconds::zero() || request.delay > delay_max)
    return fail(Errc::invalid_argument, "the delay must be between 0 and 24 hours");
  return {};
}

Task<Result<LeaseId>> grant_delay(Store& store, milliseconds ttl, std::string owner, Call call) {
  Write::LeaseGrant body{LeaseId{}, std::max(ttl, delay_min), std::move(owner), "a delay"};
  Result<Reply> reply = co_await execute(store, Write{std::move(body), {}}, std::move(call));
  if (!reply) co_return fail(std::move(reply.error()));
  const auto* granted = std::get_if<LeaseGranted>(&reply->body);
  if (granted == nullptr) co_return fail(Errc::not_sent, "the response to the lease grant was lost; nothing was changed, so retry");
  co_return granted->id;
}

Task<Result<std::vector<Pushed>>> WorkQueue::push_items(WorkQueue self, std::vector<PushRequest> requests, Call call) {
  for (const PushRequest& request : requests) {
    if (auto valid = check_push(request); !valid) co_return fail(std::move(valid.error()));
    if (requests.size() > 1 && request.body.size() > batch_item_bytes_max)
      co_return fail(Errc::too_large,
                     "an item of more than " + std::to_string(batch_item_bytes_max) + " bytes must be pushed alone");
  }
  Store& store = self.hub_->store();
  std::vector<Pushed> pushed;
  std::vector<PlannedPush> pushes;
  std::set<std::string> ids;
  // Items with the same delay share a lease: the number of its grant, and the items so far.
  std::map<milliseconds, std::pair<std::size_t, std::size_t>> delays;
  std::vector<Task<Result<LeaseId>>> grants;
  std::vector<std::pair<std::size_t, std::size_t>> delayed;  // the numbers of a push and of its grant
  for (PushRequest& request : requests) {
    ItemRecord record;
    record.item = request.id.empty() ? random_id(store) : request.id;
    record.priority = request.priority;
    record.attempts_max = request.attempts_max;
    record.owner = self.keeper_.owner;
    record.at_millis = store.wall_millis();
    pushed.push_back({record.item, ids.insert(record.item).second});
    if (!pushed.back().is_new) continue;
    std::vector<PutOp>& puts = pushes.emplace_back().puts;
    pushes.back().index = pushed.size() - 1;
    puts.push_back({self.keys_.item(record.item), std::move(request.body)});
    if (request.receipt) puts.push_back(*request.receipt);
    pushes.back().unique = puts.size();
    if (request.delay == milliseconds::zero()) {
      puts.push_back(put_ready(self.keys_, record));
      continue;
    }
    std::pair<std::size_t, std::size_t>& delay = delays[request.delay];
    if (delay.second++ % 1000 == 0) {
      delay.first = grants.size();
      grants.push_back(grant_delay(store, request.delay, "delay of " + record.item, call));
    }
    delayed.emplace_back(pushes.size() - 1, delay.first);
    puts.push_back({self.keys_.held_item(record.item), to_json(record)});
    puts.push_back({self.keys_.delay(record.item), {}});
  }
  const std::vector<Result<LeaseId>> leases = co_await run_together(std::move(grants));
  for (const Result<LeaseId>& lease : leases) {
    if (lease) continue;
    // Definite, whatever became of the lease: no item is attached to it.
    const Errc code = lease.error().certainty() == Certainty::definite ? lease.error().code : Errc::not_sent;
    co_return fail(code, "the item was not pushed: " + lease.error().message());
  }
  for (const auto& [push, grant] : delayed) pushes[push].puts.back().lease = *leases[grant];
  Result<std::vector<Pushed>> written = co_await write_pushes(store, std::move(pushes), std::move(pushed), std::move(call));
  co_return written;
}

Task<Result<Pushed>> WorkQueue::push_item(WorkQueue self, PushRequest request, Call call) {
  std::vector<PushRequest> one;
  one.push_back(std::move(request));
  Result<std::vector<Pushed>> pushed = co_await push_items(std::move(self), std::move(one), std::move(call));
  if (!pushed) co_return fail(std::move(pushed.error()));
  co_return std::move(pushed->front());
}

}  // namespace conclave::recipes::core
