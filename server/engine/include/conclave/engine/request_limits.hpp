#pragma once

#include <algorithm>
#include <cstddef>

#include "conclave/mvcc/limits.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::engine {

/// How large a request a member admits. The member that receives a request checks it, so these limits can change at any time and
/// differ between members; the state machine knows only their upper bounds, mvcc::Limits.
struct RequestLimits {
  std::size_t bytes = mvcc::default_value_bytes;
  std::size_t txn_operations = mvcc::default_txn_operations;
  bool operator==(const RequestLimits&) const = default;

  /// The limits that the cluster settings have; zero where they leave one to each member.
  [[nodiscard]] static RequestLimits set_in(const raft::ClusterSettings& settings) {
    return {settings.max_request_bytes, settings.max_txn_ops};
  }
  /// These limits, except for those that a result of set_in() has.
  [[nodiscard]] RequestLimits overridden_by(const RequestLimits& set) const {
    return {set.bytes == 0 ? bytes : set.bytes, set.txn_operations == 0 ? txn_operations : set.txn_operations};
  }
  /// The size of an encoded command: its keys and values, and room for the encoding.
  [[nodiscard]] std::size_t command_bytes() const {
    constexpr std::size_t room_bytes = std::size_t{64} << 10U;
    constexpr std::size_t operation_bytes = 192;
    return bytes + room_bytes +
           operation_bytes * (std::max(txn_operations, mvcc::default_txn_operations) - mvcc::default_txn_operations);
  }
  /// What requests are decoded with.
  [[nodiscard]] mvcc::Limits for_decoding() const {
    mvcc::Limits limits;
    limits.value_bytes_max = bytes;
    limits.txn_operations_max = txn_operations;
    return limits;
  }
};

}  // namespace conclave::engine
