#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "conclave/app/option_types.hpp"
#include "conclave/engine/engine.hpp"
#include "conclave/lifecycle_core/rejoin_plan.hpp"
#include "conclave/transport/transport.hpp"
#include "doctor.hpp"
#include "metrics_port.hpp"

/// What a member with --members does when its cluster has gone on without it.
namespace conclave::app {

/// Why such a member has stopped.
struct Exclusion {
  lifecycle::OwnDirectory own;
  std::optional<lifecycle::rejoin::Step> verdict{};  ///< nothing: a peer has rejected it, and the leader has not been asked yet
  OwnView view{};                                    ///< as it stopped
  std::string damage{};                              ///< not empty: it leaves because it cannot mend that
};

/// On the loop thread, or after the loop has ended.
[[nodiscard]] lifecycle::OwnDirectory own_directory(const Options& options, Incarnation incarnation, const engine::Engine& engine);

/// Blocks until the member may start again, with its data or with an empty directory. Meanwhile its ports say why it waits. False:
/// it is to exit. The data directory is closed; `metrics_port` may be null.
[[nodiscard]] Result<bool> await_rejoin(const Options& options, const Exclusion& exclusion, MetricsPort* metrics_port,
                                        Doctor& doctor, LogSink& log);

/// Sets the data aside if a listed member leads the cluster that has replaced this member's. Called before the directory is opened,
/// so that members which return together do not serve their old state first.
[[nodiscard]] Result<void> set_aside_if_replaced(const Options& options, LogSink& log);

/// Probes the peers of a running member: all while it has no leader, and else the listed ones that it does not hear from. No peer
/// rejects a member in a way that stops it if its cluster was replaced by another, or if it never learnt of its own admission.
class ExclusionWatch {
 public:
  struct Watched {
    const Options& options;
    Incarnation incarnation;
    const engine::Engine& engine;
    transport::Transport& transport;
    Doctor& doctor;
    LogSink& log;
  };
  /// `excluded` runs on the loop thread when the member is to stop. What `member` refers to outlives this, which is destroyed after
  /// the loop has ended.
  ExclusionWatch(Watched member, std::function<void(Exclusion)> excluded);
  ~ExclusionWatch();
  ExclusionWatch(const ExclusionWatch&) = delete;
  ExclusionWatch& operator=(const ExclusionWatch&) = delete;

 private:
  void run();
  void note_rival(const lifecycle::rejoin::Contest* contest);
  void judge(const std::vector<peering::PeerAnswer>& answers);
  [[nodiscard]] std::vector<InitialMember> unheard_members();

  struct Traffic {
    std::uint64_t bytes = 0;
    Instant changed{};
  };

  const Watched member_;
  const std::function<void(Exclusion)> excluded_;
  bool has_rival_ = false;                  // loop thread only
  bool shows_damage_ = false;               // likewise
  std::map<std::string, Traffic> traffic_;  // by name; loop thread only
  /// Shared with the handlers that are still queued in the loop.
  const std::shared_ptr<std::atomic<bool>> closed_ = std::make_shared<std::atomic<bool>>(false);

  std::mutex mutex_;  // for `targets_`
  std::condition_variable wake_;
  std::vector<InitialMember> targets_;
  std::thread thread_;
};

}  // namespace conclave::app
