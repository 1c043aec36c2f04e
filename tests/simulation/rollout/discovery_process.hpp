#pragma once

#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "conclave/discovery_core/instance_health.hpp"
#include "conclave/discovery_fleet/reboot_guard.hpp"
#include "conclave/recipes_core/cached_view.hpp"
#include "conclave/recipes_core/registration.hpp"
#include "rollout/machine_state.hpp"

namespace conclave::sim::rollout {

/// A discovery agent: connects the real health state, registrations and reboot guard to a simulated machine.
class DiscoveryProcess {
 public:
  /// Empty until the guard has answered.
  using Answer = std::shared_ptr<std::optional<Result<discovery::Refusal>>>;
  using Question = decltype(&discovery::RebootGuard::check_service);

  DiscoveryProcess(recipes::core::HubPtr hub, World& world, MachineState& machine);

  void tick();
  /// Applies the step's file and the results of the checks.
  void refresh();
  /// Null before the agent has reached the cluster.
  [[nodiscard]] Answer ask(Question question, const std::string& service);
  [[nodiscard]] discovery::AgentStatus status() const;

 private:
  struct Served {
    Instance* instance;
    recipes::core::ViewPtr view;
    discovery::InstanceHealth health;
    std::shared_ptr<recipes::core::Registration> registration{};
    recipes::core::ServiceRecord wanted{};
    bool is_drained = false;  ///< by the step
  };
  /// Serves the instances whose files exist.
  void read_files();
  /// What ran during a drain may have been replaced, so the end of one asks for new results.
  void follow_drain(Served& served);
  void publish(Served& served);
  [[nodiscard]] std::string endpoint_of(const Instance& instance) const;

  recipes::core::HubPtr hub_;
  World& world_;
  MachineState& machine_;
  std::string owner_;
  discovery::RebootGuard::Ptr guard_;
  std::vector<Served> served_;
  std::set<discovery::InstanceName> recorded_;
  std::set<discovery::InstanceName> counted_;
  std::set<discovery::InstanceName> returned_;  ///< served since the last drain
  bool has_started_ = false;
  Instant next_check_{};
};

}  // namespace conclave::sim::rollout
