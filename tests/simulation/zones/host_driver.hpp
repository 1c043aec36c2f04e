#pragma once

#include <optional>
#include "conclave/lifecycle_core/lifecycle.hpp"
#include "zones/fleet.hpp"

namespace conclave::sim::zones {

/// Carries out the actions of the product's Lifecycle for a host. Faults start and end the host's engine directly, and the life
/// cycle then begins anew, as in a new process.
class HostDriver {
 public:
  HostDriver(EngineCluster& cluster, Fleet& fleet, Host& host, ZonesReport& report);

  /// Starts the life cycle if the host should have a process.
  void poll();

 private:
  [[nodiscard]] bool is_current() const;
  void finish(const lifecycle::Event& event, Duration delay = milliseconds(1));
  void stop_engine(const Error& why, std::optional<peering::Disowned> how);
  [[nodiscard]] bool reaches(const EngineNode& other) const;

  void execute(const lifecycle::action::Pause& request);
  void execute(const lifecycle::action::Inspect& request);
  void execute(const lifecycle::action::ReserveIncarnation& request);
  void execute(const lifecycle::action::RecordPeers& request);
  void execute(const lifecycle::action::Load& request);
  void execute(const lifecycle::action::GiveUp& request);
  void execute(const lifecycle::action::Probe& request);
  void execute(const lifecycle::action::ChangeMembers& request);
  void execute(const lifecycle::action::Serve& request);
  void execute(const lifecycle::action::Observe& request);
  void execute(const lifecycle::action::Stop& request);
  void execute(const lifecycle::action::Exit& request);
  /// There is no backup, no damage and only one history.
  template <class Request>
  void execute(const Request&) {
    require(std::is_same_v<Request, lifecycle::action::CheckBackup> || std::is_same_v<Request, lifecycle::action::FindSuccessors>,
            [&] { return host_.name + " acts as if there had been a disaster"; });
    finish(lifecycle::Done<Request>{});
  }

  EngineCluster& cluster_;
  Fleet& fleet_;
  Host& host_;
  EngineNode& node_;
  ZonesReport& report_;
  NullLogSink log_;
  std::optional<lifecycle::Lifecycle> lifecycle_;
  bool serves_ = false;
  bool is_interrupted_ = false;
  std::uint64_t actions_ = 0;
  std::tuple<std::uint64_t, bool, bool, Role> left_as_{};  // the host after the last action
};

}  // namespace conclave::sim::zones
