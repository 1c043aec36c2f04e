#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "conclave/client.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "replacements.hpp"

namespace conclave::discovery {

inline constexpr std::chrono::milliseconds default_restore_grace{30'000};

struct LiveViewOptions {
  std::string prefix;
  std::string subject;                         ///< for the log, such as "the services"
  std::chrono::milliseconds restore_grace{0};  ///< for this long after the cluster was replaced, no earlier key disappears
  bool confirms = false;                       ///< asks the cluster every second, which age() and is_stale() need
  std::function<void(const recipes::ViewStep&)> on_change{};  ///< `before` is not reliable
};

/// A cached view for a daemon. It logs when the cluster refuses it and when that ends, and bridges the time that agents need to
/// register with a cluster that was replaced. Lives on the io_context's thread, and must not be destroyed while that runs.
class LiveView {
 public:
  LiveView(asio::io_context& io, Client& client, const Replacements& replacements, LiveViewOptions options);
  LiveView(const LiveView&) = delete;
  LiveView& operator=(const LiveView&) = delete;

  /// Calls `done` after the first step, or when the cluster refuses the first read.
  void ready(std::function<void(const Result<void>&)> done);
  /// The time since the cluster last confirmed the view; nothing before the first step.
  [[nodiscard]] std::optional<std::chrono::milliseconds> age() const { return view_.age(); }
  [[nodiscard]] bool is_stale() const;

 private:
  void apply(recipes::ViewStep step);
  void begin_grace();
  void end_grace();

  asio::io_context& io_;
  const Replacements& replacements_;
  LiveViewOptions options_;
  std::size_t replacements_seen_ = 0;
  Revision revision_;
  bool is_refused_ = false;
  bool is_in_grace_ = false;
  std::set<std::string> kept_;   ///< keys whose deletion waits for the end of the grace period
  std::set<std::string> added_;  ///< keys that first appeared in the grace period
  asio::steady_timer grace_timer_;
  recipes::CachedView view_;
};

}  // namespace conclave::discovery
