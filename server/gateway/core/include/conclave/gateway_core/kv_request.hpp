#pragma once

#include <cstddef>

#include "conclave/base/arena.hpp"
#include "conclave/gateway_core/api_error.hpp"
#include "conclave/mvcc/command.hpp"
#include "conclave/mvcc/limits.hpp"
#include "etcd/kv.pb.h"

/// Requests of etcd's KV service as operations of the state machine. Operations point into the message they were made of. What is
/// wrong is noted in `problem`; what is given then must not be used.
namespace conclave::gateway {

/// The keys that (key, range_end) mean.
[[nodiscard]] mvcc::KeySelector selector(ByteView key, ByteView range_end);

[[nodiscard]] mvcc::RangeOp range_op(const etcdserverpb::RangeRequest& ask, Problem& problem);
[[nodiscard]] mvcc::PutOp put_op(const etcdserverpb::PutRequest& ask, Problem& problem);
[[nodiscard]] mvcc::DeleteOp delete_op(const etcdserverpb::DeleteRangeRequest& ask, Problem& problem);

/// Whether a range needs a second one that counts: `count` in etcd leaves bounds on revisions aside.
[[nodiscard]] bool is_counted_apart(const etcdserverpb::RangeRequest& ask);
/// That second one.
[[nodiscard]] mvcc::RangeOp count_op(const mvcc::RangeOp& range);

struct TxnPlan {
  mvcc::TxnOp op;
  bool changes = false;      ///< an operation other than a range is among them
  bool serializable = true;  ///< every range is
  bool reads_past = false;   ///< a range names a revision
  std::size_t operations = 0;  ///< on the longest way through it, as the state machine counts them
};
/// `arena` keeps the lists of the plan. `operations_max` is for one branch, as etcd's --max-txn-ops.
[[nodiscard]] TxnPlan plan_txn(const etcdserverpb::TxnRequest& ask, Arena& arena, Problem& problem,
                               std::size_t operations_max = mvcc::default_txn_operations);

}  // namespace conclave::gateway
