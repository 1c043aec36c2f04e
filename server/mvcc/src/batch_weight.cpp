#include <algorithm>

#include "compare.hpp"
#include "conclave/mvcc/machine.hpp"
#include "machine_state.hpp"

namespace conclave::mvcc {
namespace {

std::uint64_t keys_in(const KeyIndex& index, const KeySelector& keys) {
  return keys.kind == KeySelector::Kind::single ? 0 : index.count(keys);
}

/// The reader of requests bounds the depth.
std::uint64_t keys_visited_by(const KeyIndex& index, const Op& op) {
  if (const auto* erase = std::get_if<DeleteOp>(&op.body)) return keys_in(index, erase->keys);
  if (const auto* range = std::get_if<RangeOp>(&op.body)) {
    const bool stops_early =
        !has_filter(*range) && (range->count_only || (range->sort_target == SortTarget::key && range->limit != 0));
    if (!stops_early) return keys_in(index, range->keys);
    return range->count_only ? 0 : std::min(range->limit, index.size());
  }
  const auto* txn = std::get_if<TxnOp>(&op.body);
  if (txn == nullptr) return 0;
  std::uint64_t keys = 0;
  for (const Compare& compare : txn->compares) {
    // One that needs the keys to be missing fails at the first.
    if (!holds_for(compare, nullptr) || compare.relation != CompareRelation::equal || compare.target == CompareTarget::lease)
      keys += keys_in(index, compare.keys);
  }
  for (const auto branch : {txn->success, txn->failure}) {
    for (const Op& each : branch) keys += keys_visited_by(index, each);
  }
  return keys;
}

}  // namespace

std::uint64_t Machine::keys_visited(const CommandBody& command) const {
  const MachineState& state = parts_->state;
  const auto keys_on = [&](LeaseId id) -> std::uint64_t {
    const LeaseTable::Lease* lease = state.leases.find(id);
    return lease == nullptr ? 0 : lease->keys().size();
  };
  if (const auto* op = std::get_if<Op>(&command)) return keys_visited_by(state.kv.keys(), *op);
  if (const auto* revoke = std::get_if<LeaseRevoke>(&command)) return keys_on(revoke->id);
  if (const auto* close = std::get_if<SessionClose>(&command)) return keys_on(close->id);
  std::uint64_t keys = 0;
  if (const auto* expire = std::get_if<ExpireLeases>(&command)) {
    for (const LeaseId id : expire->ids) keys += keys_on(id);
  }
  return keys;
}

bool Machine::visits_more_than(const Batch& batch, std::uint64_t keys_max) const {
  if (key_count() <= keys_max) return false;
  std::uint64_t keys = 0;
  for (const Command& command : batch.commands) {
    keys += keys_visited(command.body);
    if (keys > keys_max) return true;
  }
  return false;
}

}  // namespace conclave::mvcc
