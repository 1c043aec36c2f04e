#include "conclave/gateway_core/past_ranges.hpp"

#include <algorithm>
#include <vector>

#include "conclave/gateway_core/kv_request.hpp"

namespace conclave::gateway {
namespace {

bool reads_past(const mvcc::Op& op) {
  const auto* range = std::get_if<mvcc::RangeOp>(&op.body);
  return range != nullptr && !range->at.is_zero();
}

std::span<const mvcc::Op> copy_to(Arena& arena, const std::vector<mvcc::Op>& ops) {
  const std::span<mvcc::Op> copy = arena.make_span<mvcc::Op>(ops.size());
  std::ranges::copy(ops, copy.begin());
  return copy;
}

mvcc::TxnOp without_past(mvcc::TxnOp txn, std::vector<mvcc::Op>& past, Arena& arena) {
  for (std::span<const mvcc::Op>* const branch : {&txn.success, &txn.failure}) {
    std::vector<mvcc::Op> ops(branch->begin(), branch->end());
    for (mvcc::Op& op : ops) {
      if (auto* nested = std::get_if<mvcc::TxnOp>(&op.body)) *nested = without_past(*nested, past, arena);
      if (!reads_past(op)) continue;
      past.push_back(op);
      mvcc::RangeOp count = count_op(std::get<mvcc::RangeOp>(op.body));
      count.at = Revision();
      op.body = count;
    }
    *branch = copy_to(arena, ops);
  }
  return txn;
}

/// Visits the operations in the order of without_past(). `result` is null in a branch that did not run.
void put_in_past(const mvcc::TxnOp& txn, std::span<const mvcc::OpResult>& past, mvcc::TxnResult* result) {
  for (const bool succeeded : {true, false}) {
    const std::span<const mvcc::Op> branch = succeeded ? txn.success : txn.failure;
    for (std::size_t i = 0; i < branch.size(); ++i) {
      mvcc::OpResult* const slot = result != nullptr && result->succeeded == succeeded ? &result->results[i] : nullptr;
      if (const auto* nested = std::get_if<mvcc::TxnOp>(&branch[i].body))
        put_in_past(*nested, past, slot == nullptr ? nullptr : &std::get<mvcc::TxnResult>(slot->body));
      if (!reads_past(branch[i])) continue;
      if (slot != nullptr) *slot = past.front();
      past = past.subspan(1);
    }
  }
}

}  // namespace

SplitTxn split_off_past(const mvcc::TxnOp& txn, Arena& arena) {
  std::vector<mvcc::Op> past;
  const mvcc::TxnOp present = without_past(txn, past, arena);
  return {{{}, copy_to(arena, past), {}}, present};
}

mvcc::TxnResult join_results(const mvcc::TxnOp& txn, const mvcc::TxnResult& past, mvcc::TxnResult present) {
  std::span<const mvcc::OpResult> left = past.results;
  put_in_past(txn, left, &present);
  return present;
}

}  // namespace conclave::gateway
