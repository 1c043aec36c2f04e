#pragma once

#include <map>
#include <vector>

#include "engine/engine_world.hpp"
#include "rollout/machine_state.hpp"
#include "scheduler/scheduler_oracle.hpp"

namespace conclave::sim::rollout {

/// Runs a machine's jobs, whose command is `sleep SECONDS`. They outlive their agent's process, but not a reboot.
class JobExecutor final : public scheduler::Executor {
 public:
  JobExecutor(EngineWorld& shared, MachineState& machine, SchedulerOracle& oracle)
      : shared_(shared), machine_(machine), oracle_(oracle) {}

  /// `agent_time` is the clock that live_until() refers to. Ends are reported only while `agent_runs`.
  void tick(Instant agent_time, bool agent_runs);
  void kill_all();

  void listen(OnEnd on_end) override { on_end_ = std::move(on_end); }
  [[nodiscard]] std::vector<scheduler::RunId> runs() const override;
  void start(const scheduler::RunOrder& order) override;
  void stop(const scheduler::RunId& id) override { end(id, scheduler::Phase::lost); }
  [[nodiscard]] std::optional<scheduler::RunState> state(const scheduler::RunId& id) const override;
  void forget(const scheduler::RunId& id) override;
  void live_until(Instant until) override { fence_ = until; }

 private:
  struct Run {
    scheduler::RunState state;
    Instant ends_at;
  };
  void end(const scheduler::RunId& id, scheduler::Phase phase);

  EngineWorld& shared_;
  MachineState& machine_;
  SchedulerOracle& oracle_;
  OnEnd on_end_;
  std::map<scheduler::RunId, Run> runs_;
  std::vector<scheduler::RunId> unreported_;
  Instant fence_{};
};

}  // namespace conclave::sim::rollout
