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

/// Removes the nodes of v2 whose time is up: from the tree that everybody shares, and from the tree in each user's home. Every
/// member looks, the leader acts. On the gateway's thread.
class V2Expiry {
 public:
  /// Begins at once. The arguments outlive it.
  V2Expiry(asio::io_context& io, const CallContext& context, v2::StoreStats& stats);

  /// When it first saw the present leader, in milliseconds since 1970.
  [[nodiscard]] std::int64_t leader_since_ms() const { return leader_since_ms_; }

 private:
  void schedule();
  void learn_homes();
  /// `home` is empty for the shared tree.
  void look_into(const std::string& home);
  void expire(const std::string& home, const v2::Due& due);
  void remove(const std::string& home, const v2::Due& due, const std::optional<v2::Node>& node);

  const CallContext& context_;
  v2::StoreStats& stats_;
  asio::steady_timer timer_;
  MemberId leader_;
  std::int64_t leader_since_ms_;
  bool leads_ = false;
  std::set<std::string> homes_;  // that are still to be looked into, before the list is read again
  std::size_t rest_ = 0;         // looks until it may be read again
};

}  // namespace conclave::gateway
