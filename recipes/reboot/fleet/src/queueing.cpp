#include "queueing.hpp"

#include <limits>

#include "reading.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// The keys of plain reboot locks begin with a hexadecimal digit instead.
std::string ranked_prefix(const Group& group) { return group.directory("queue") + "p"; }

/// The key of a waiter shortly ahead of `place`, or empty for the head.
Task<Result<std::string>> find_predecessor(Group group, PlacePtr place, std::int64_t priority, Order order, Call call) {
  RangeOp last;
  last.limit = 1;
  last.keys_only = true;
  last.sort_order = SortOrder::descending;
  RangeOp older = last;
  older.keys = Keys::prefix(order == Order::priority ? queue_prefix(group, priority) : ranked_prefix(group));
  older.sort_target = SortTarget::create;
  older.max_create = place->token();
  older.limit = 2;  // the first is the waiter itself
  std::vector<RangeOp> query(1, older);
  last.keys = Keys::range(ranked_prefix(group), queue_prefix(group, priority));
  if (order == Order::priority) query.push_back(last);
  Result<Ranges> read = co_await read_ranges(group.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  for (const RangeResult& part : read->parts)
    for (const KeyValue& kv : part.kvs)
      if (kv.key != place->key()) co_return kv.key;
  co_return std::string();
}

void report_wait(const OnWait& on_wait, const GroupView& policy, const std::string& freeze) {
  if (policy.broken || policy.policy.paused) return on_wait(explain(policy, 0), false);
  on_wait(freeze.empty() ? "other machines are ahead in the queue" : freeze, !freeze.empty());
}

}  // namespace

std::string queue_prefix(const Group& group, std::int64_t priority) {
  constexpr auto highest = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  constexpr std::size_t width = 20;
  const std::string digits = std::to_string(highest - static_cast<std::uint64_t>(priority));
  return ranked_prefix(group) + std::string(width - digits.size(), '0') + digits + "/";
}

bool is_head(const Group& group, const GroupView& view, const std::string& key) {
  const std::string prefix = ranked_prefix(group);
  for (const WaiterView& waiter : arrival_order(view))
    if (waiter.key.starts_with(prefix)) return waiter.key == key;
  return false;
}

Task<Result<bool>> replace_earlier_entry(Group group, PlacePtr place, std::string machine, Call call) {
  const std::string pointer = group.key("queued", machine);
  std::vector<RangeOp> query(1, row_of(pointer));
  Result<Ranges> read = co_await read_ranges(group.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  Txn txn;
  txn.when(Compare::exists(place->key())).then(put(pointer, place->key(), place->lease()->id()));
  for (const KeyValue& earlier : read->parts[0].kvs)
    if (earlier.mod_revision < place->token() && earlier.value.starts_with(ranked_prefix(group))) txn.then(erase(earlier.value));
  Result<Reply> reply = co_await execute(group.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply);
}

Task<Result<bool>> await_head(Group group, PlacePtr place, Claim claim, OnWait on_wait, Call call) {
  Store& store = group.store();
  std::string predecessor;
  Order order = Order::arrival;
  while (true) {
    std::vector<RangeOp> query{row_of(group.policy_key()), row_of(place->key()), row_of(group.key("machine", claim.machine)),
                               row_of(group.key("exempt", claim.machine)), row_of(group.frozen_key())};
    if (!predecessor.empty()) query.push_back(row_of(predecessor));
    Result<Ranges> read = co_await read_ranges(store, query, call);
    if (!read) co_return fail(std::move(read.error()));
    const std::vector<RangeResult>& parts = read->parts;
    if (parts[1].kvs.empty()) co_return fail(lease_lost, "the queue entry expired or was deleted; no slot was acquired");
    if (!parts[2].kvs.empty() || !parts[3].kvs.empty()) co_return true;
    const GroupView view = policy_view(group, *read);
    // The search makes the member scan the queue, so its result is kept for as long as it is valid.
    if (predecessor.empty() || parts[5].kvs.empty() || order != view.policy.order) {
      order = view.policy.order;
      Result<std::string> found = co_await find_predecessor(group, place, claim.priority, order, call);
      if (!found) co_return fail(std::move(found.error()));
      if (found->empty()) co_return true;
      predecessor = std::move(*found);
      continue;
    }
    report_wait(on_wait, view, first_value(parts[4]));
    if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
    Waiting waiting(store, call, place->lease());
    for (const RangeOp& row : query) waiting.on_events({.keys = row.keys, .from = view.revision.next(), .keys_only = true});
    Result<bool> changed = co_await waiting.wait();
    if (!changed) co_return changed;
  }
}

Task<Result<FreezeNotice>> publish_notice(Group group, PlacePtr place, GroupView view, Call call) {
  const FreezeNotice notice = freeze_notice(view, group.store().wall_millis());
  if (notice == view.notice || !is_head(group, view, place->key())) co_return view.notice;
  Txn txn;
  txn.when(Compare::exists(place->key()));
  // A former head may be writing too. The loser of the two sees the other's write, and tries again if it is still the head.
  txn.when(none_since(group.directory("exempt"), Compare::Target::mod, view.revision));
  if (notice.reason.empty())
    txn.then(erase(group.frozen_key()));
  else if (notice.reason != view.notice.reason)
    txn.then(put(group.frozen_key(), notice.reason));
  if (notice.exempt != view.notice.exempt) {
    if (!view.notice.exempt.empty()) txn.then(erase(group.key("exempt", view.notice.exempt)));
    if (!notice.exempt.empty()) txn.then(put(group.key("exempt", notice.exempt), {}));
  }
  Result<Reply> reply = co_await execute(group.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply) ? notice : view.notice;
}

}  // namespace conclave::locksmith::fleet
