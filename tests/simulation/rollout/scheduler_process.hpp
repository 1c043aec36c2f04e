#pragma once

#include <memory>

#include "conclave/scheduler/agent.hpp"
#include "conclave/scheduler/leader.hpp"
#include "rollout/machine_state.hpp"

namespace conclave::sim::rollout {

[[nodiscard]] scheduler::Keys scheduler_keys();
/// The zone database of the machines, in which every zone is UTC.
[[nodiscard]] std::optional<scheduler::OffsetAt> utc_zone(const std::string& name);

/// A real agent and, on some machines, a real candidate for leader, so that reboots also move the scheduler's leadership.
class SchedulerProcess {
 public:
  SchedulerProcess(const recipes::core::HubPtr& hub, MachineState& machine, scheduler::Executor& executor);

  /// Applies the step's request and locksmithd's status file.
  void refresh();
  /// As on SIGTERM.
  void shut_down();
  [[nodiscard]] bool is_registered() const { return agent_->is_registered(); }

 private:
  MachineState& machine_;
  scheduler::Agent::Self agent_;
  scheduler::Scheduler::Self leader_;
};

}  // namespace conclave::sim::rollout
