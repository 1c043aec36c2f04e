#pragma once

#include <asio/steady_timer.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "calls.hpp"
#include "conclave/gateway_core/v2_tree.hpp"
#include "v2_statistics.hpp"

namespace conclave::gateway {

/// Deletes expired v2 nodes from the shared tree and from the tree in each user's namespace. Every member scans, but only the
/// leader deletes. It runs on one of the HTTP threads.
class V2Expiry {
 public:
  /// Starts scanning at once. The arguments must outlive it.
  V2Expiry(asio::io_context& io, const CallContext& context, V2Statistics& stats);

 private:
  /// The due keys of one scan.
  struct Batch {
    std::size_t open = 0;  ///< keys that are still being handled
    bool has_more = false;
    bool has_removed = false;
  };

  void schedule();
  void list_namespaces();
  void scan_pending_homes();
  void end_batch(const std::string& prefix);
  /// `prefix` is the namespace; it is empty for the shared tree.
  void scan(const std::string& prefix);
  void expire(const std::string& prefix, const v2::Due& due);
  void remove(const std::string& prefix, const v2::Due& due, const std::optional<v2::Node>& node);
  /// One key of the batch is done. After the last, the next batch starts at once if more keys are due.
  void finish(const std::string& prefix, bool removed);

  const CallContext& context_;
  V2Statistics& stats_;
  asio::steady_timer timer_;
  MemberId leader_;
  milliseconds median_clock_{};  // of the last response
  bool leads_ = false;
  std::set<std::string> homes_;          // the users' namespaces
  std::set<std::string> pending_homes_;  // those that the current pass has still to scan
  std::size_t ticks_until_list_ = 0;
  std::map<std::string, Batch> batches_;  // by namespace
  std::size_t in_flight_bytes_ = 0;
};

}  // namespace conclave::gateway
