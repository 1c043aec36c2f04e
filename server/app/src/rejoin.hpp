#pragma once

#include <asio/io_context.hpp>
#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "conclave/app/options.hpp"
#include "conclave/engine/engine.hpp"
#include "conclave/engine/rejoin_plan.hpp"
#include "metrics_port.hpp"

/// What a member with --members does when its cluster has gone on without it.
namespace conclave::app {

/// Why such a member has stopped.
struct Exclusion {
  engine::OwnDirectory own;
  std::optional<engine::rejoin::Step> verdict{};  ///< nothing: a peer has rejected it, and the leader has not been asked yet
};

/// On the loop thread, or after the loop has ended.
[[nodiscard]] engine::OwnDirectory own_directory(const Options& options, Incarnation incarnation, const engine::Engine& engine);

/// Blocks until the member may start again, with its data or with an empty directory. Meanwhile its ports say why it waits. False:
/// it is to exit. The data directory is closed; `metrics_port` may be null.
[[nodiscard]] Result<bool> await_rejoin(const Options& options, const Exclusion& exclusion, MetricsPort* metrics_port,
                                        LogSink& log);

/// Probes the peers of a running member while it has no leader. No peer rejects a member in a way that stops it if its cluster was
/// replaced by another, or if it never learnt of its own admission.
class ExclusionWatch {
 public:
  struct Callbacks {
    /// Nothing while the member has a leader.
    std::function<std::optional<engine::OwnDirectory>()> leaderless;
    /// The directory is to be discarded or set aside.
    std::function<void(Exclusion)> excluded;
  };
  /// The callbacks run on the thread of `loop`. `options` and `loop` outlive this, which is destroyed after the loop has ended.
  ExclusionWatch(const Options& options, asio::io_context& loop, Callbacks callbacks);
  ~ExclusionWatch();
  ExclusionWatch(const ExclusionWatch&) = delete;
  ExclusionWatch& operator=(const ExclusionWatch&) = delete;

 private:
  void run();
  void judge(const std::vector<engine::PeerAnswer>& answers);

  const Options& options_;
  asio::io_context& loop_;
  const Callbacks callbacks_;
  /// Shared with the handlers that are still queued in the loop.
  const std::shared_ptr<std::atomic<bool>> closed_ = std::make_shared<std::atomic<bool>>(false);

  std::mutex mutex_;  // for `leaderless_`
  std::condition_variable wake_;
  std::optional<engine::OwnDirectory> leaderless_;
  std::thread thread_;
};

}  // namespace conclave::app
