#pragma once

#include <asio/steady_timer.hpp>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "calls.hpp"
#include "conclave/gateway_core/v2_stats.hpp"
#include "conclave/gateway_core/v2_tree.hpp"

namespace conclave::gateway {

/// Deletes expired v2 nodes from the shared tree and from the tree in each user's namespace. Every member scans, but only the
/// leader deletes. It runs on the gateway's thread.
class V2Expiry {
 public:
  /// Starts scanning at once. The arguments must outlive it.
  V2Expiry(asio::io_context& io, const CallContext& context, v2::StoreStats& stats);

  /// When this member first saw the current leader, in Unix milliseconds.
  [[nodiscard]] std::int64_t leader_since_ms() const { return leader_since_ms_; }

 private:
  void schedule();
  void list_namespaces();
  /// `prefix` is the namespace; it is empty for the shared tree.
  void scan(const std::string& prefix);
  void expire(const std::string& prefix, const v2::Due& due);
  void remove(const std::string& prefix, const v2::Due& due, const std::optional<v2::Node>& node);

  const CallContext& context_;
  v2::StoreStats& stats_;
  asio::steady_timer timer_;
  MemberId leader_;
  std::int64_t leader_since_ms_;
  bool leads_ = false;
  std::set<std::string> pending_prefixes_;  // namespaces to scan before the list is read again
  std::size_t ticks_until_list_ = 0;
};

}  // namespace conclave::gateway
