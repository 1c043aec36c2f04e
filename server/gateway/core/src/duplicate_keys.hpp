#pragma once

#include "etcd/kv.pb.h"

namespace conclave::gateway {

/// Whether etcd refuses the transaction before it runs because a branch, taken or not, puts a key twice or both puts and deletes
/// it.
///
/// etcd's check misses two cases, and so does this one, because such a transaction is valid as long as the delete finds no key that
/// is put: a delete without an upper bound, and a nested delete that follows a nested put. The state machine decides those.
/// The depth of `request` must have been checked.
[[nodiscard]] bool has_duplicate_keys(const etcdserverpb::TxnRequest& request);

}  // namespace conclave::gateway
