#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "conclave/client.hpp"
#include "conclave/discovery_core/outage_filter.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "replacements.hpp"

namespace conclave::discovery {

/// For how long a view keeps what the store has lost.
struct GracePeriods {
  std::chrono::milliseconds restore{0};  ///< any key, after the cluster was replaced
  std::chrono::milliseconds outage{0};   ///< the instances of agents that vanish together; see OutageFilter
};
inline constexpr GracePeriods default_grace{std::chrono::seconds(30), std::chrono::minutes(5)};

struct LiveViewOptions {
  std::string prefix;
  std::string subject;  ///< for the log, such as "the services"
  GracePeriods grace{};
  bool confirms = false;                                      ///< asks the cluster every second, which age() and is_stale() need
  std::function<void(const recipes::ViewStep&)> on_change{};  ///< `before` is not reliable
};

/// A cached view for a daemon. It logs when the cluster refuses it and when that ends, and bridges the time that agents need to
/// register with a cluster that was replaced, or that many of them have lost. Lives on the io_context's thread, and must not be
/// destroyed while that runs.
class LiveView {
 public:
  LiveView(asio::io_context& io, Client& client, const Replacements& replacements, LiveViewOptions options);
  LiveView(const LiveView&) = delete;
  LiveView& operator=(const LiveView&) = delete;

  /// Calls `done` after the first step, or when the cluster refuses the first read.
  void ready(std::function<void(const Result<void>&)> done);
  /// Calls `done` once `on_change` has been told of all that the cluster had at the time of this call.
  void sync(std::chrono::milliseconds timeout, std::function<void(const Result<Revision>&)> done);
  /// The time since the cluster last confirmed the view; nothing before the first step.
  [[nodiscard]] std::optional<std::chrono::milliseconds> age() const { return view_.age(); }
  [[nodiscard]] bool is_stale() const;
  /// The number of instances that are kept through an outage of their agents.
  [[nodiscard]] std::size_t kept_instances() const { return outages_.kept(); }
  /// A kept record is reported again when its standing changes.
  [[nodiscard]] Standing standing_of(const std::string& key) const { return outages_.standing_of(key); }

 private:
  void apply(recipes::ViewStep step);
  void filter_outages(recipes::ViewStep& step, bool is_restored);
  void follow_roster(Client& client);
  void apply_roster(const recipes::ViewStep& step);
  void report_kept(OutageFilter::Changes changes, const char* why_dropped);
  void follow_outage();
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
  OutageFilter outages_;
  asio::steady_timer outage_timer_;
  bool is_outage_timer_set_ = false;
  bool is_outage_logged_ = false;
  recipes::CachedView view_;
  std::size_t roster_replacements_seen_ = 0;
  std::optional<recipes::CachedView> roster_;  ///< tells `outages_` of minimums and of `forget`
};

}  // namespace conclave::discovery
