#pragma once

#include "conclave/base/arena.hpp"
#include "conclave/mvcc/command.hpp"
#include "conclave/mvcc/response.hpp"

/// Ranges at a past revision in a transaction that writes. Applying a log entry never waits for the disk, but the past does not
/// change, so those ranges are read first and their results are put into that of the write.
namespace conclave::gateway {

struct SplitTxn {
  mvcc::TxnOp past;     ///< the ranges that name a revision, of all branches
  mvcc::TxnOp present;  ///< the transaction with a count of the same keys in place of each, which needs the same permission
};
/// The results point into `txn` and `arena`.
[[nodiscard]] SplitTxn split_off_past(const mvcc::TxnOp& txn, Arena& arena);

/// The result of `txn`, from those of its two parts.
[[nodiscard]] mvcc::TxnResult join_results(const mvcc::TxnOp& txn, const mvcc::TxnResult& past, mvcc::TxnResult present);

}  // namespace conclave::gateway
