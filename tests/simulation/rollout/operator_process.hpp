#pragma once

#include <string>

#include "conclave/scheduler/board.hpp"
#include "rollout/machine_state.hpp"
#include "rollout/report.hpp"
#include "scheduler/scheduler_oracle.hpp"

namespace conclave::sim::rollout {

/// The commands of an operator, through the code behind locksmithctl and conclave-scheduler. They run in the background, and may
/// fail while the cluster has faults.
class OperatorProcess {
 public:
  OperatorProcess(recipes::core::HubPtr hub, SchedulerOracle& jobs, Report& report);

  void set_policy(const std::string& group, const locksmith::Policy& policy);
  void set_paused(const std::string& group, bool is_paused);
  /// Nothing opens the window for good.
  void set_window_end(const std::string& group, std::optional<Instant> end);
  void evict(MachineState& machine);
  void accept(MachineState& machine);
  void request_reboot(const MachineState& machine, bool now = false);
  void cancel_request(const MachineState& machine);
  void lock(const MachineState& machine);
  void unlock(const MachineState& machine);
  /// Runs the action `deploy`.
  void start_run(const std::string& group, locksmith::Run run);
  void cancel_run(const std::string& group);
  void forget(const MachineState& machine);
  /// With a `host`, only that machine can run the job.
  void submit_job(seconds length, const std::string& host = {});
  /// A job that is due on this machine every two minutes, with a time limit that is shorter than a reboot.
  void add_schedule(const MachineState& machine);

 private:
  [[nodiscard]] locksmith::fleet::Group group_named(const std::string& name) const {
    return {hub_, {seconds(10), "operator"}, name};
  }
  [[nodiscard]] recipes::core::Call call() const { return {hub_->store().now() + seconds(10)}; }

  recipes::core::HubPtr hub_;
  SchedulerOracle& jobs_;
  Report& report_;
  scheduler::Board board_;
  std::uint64_t pinned_jobs_ = 0;
};

}  // namespace conclave::sim::rollout
