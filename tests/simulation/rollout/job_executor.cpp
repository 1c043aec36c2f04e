#include "rollout/job_executor.hpp"

#include <utility>

namespace conclave::sim::rollout {

using scheduler::Phase;
using scheduler::RunId;

void JobExecutor::tick(Instant agent_time, bool agent_runs) {
  for (const auto& [id, run] : runs_) {
    if (agent_time >= fence_) end(id, Phase::lost);
    if (shared_.world.now() >= run.ends_at) end(id, Phase::succeeded);
  }
  if (!agent_runs || !on_end_) return;
  for (const RunId& id : std::exchange(unreported_, {}))
    if (const auto ended = state(id)) on_end_(id, *ended);
}

void JobExecutor::kill_all() {
  for (const auto& [id, run] : runs_) end(id, Phase::lost);
}

std::vector<RunId> JobExecutor::runs() const {
  std::vector<RunId> ids;
  for (const auto& [id, run] : runs_) ids.push_back(id);
  return ids;
}

void JobExecutor::start(const scheduler::RunOrder& order) {
  oracle_.started(order, shared_.store.reference());
  Run& run = runs_[order.id];
  run.state.phase = Phase::running;
  run.ends_at = shared_.world.now() + seconds(std::stoi(order.spec.command.at(1)));
  machine_.running_jobs.push_back(order.id.job);
}

std::optional<scheduler::RunState> JobExecutor::state(const RunId& id) const {
  const auto found = runs_.find(id);
  return found == runs_.end() ? std::nullopt : std::optional(found->second.state);
}

void JobExecutor::forget(const RunId& id) {
  end(id, Phase::lost);
  runs_.erase(id);
}

void JobExecutor::end(const RunId& id, Phase phase) {
  const auto found = runs_.find(id);
  if (found == runs_.end() || found->second.state.phase != Phase::running) return;
  found->second.state.phase = phase;
  oracle_.ended(id);
  std::erase(machine_.running_jobs, id.job);
  unreported_.push_back(id);
}

}  // namespace conclave::sim::rollout
