#include "rollout/scheduler_process.hpp"

#include "rollout/unit.hpp"

namespace conclave::sim::rollout {

scheduler::Keys scheduler_keys() { return scheduler::Keys("fleet"); }

std::optional<scheduler::OffsetAt> utc_zone(const std::string&) { return locksmith::fixed_offset(0); }

SchedulerProcess::SchedulerProcess(const recipes::core::HubPtr& hub, MachineState& machine, scheduler::Executor& executor)
    : machine_(machine) {
  scheduler::AgentOptions agent;
  agent.name = agent.record.host = agent.record.labels["host"] = machine.name;
  agent.record.capacity = {64'000, 65'536, 100};  // the oracle assumes that every machine has room
  agent_ = std::make_shared<scheduler::Agent>(hub, scheduler_keys(), std::move(agent), executor);
  scheduler::LeaderOptions leader;
  leader.keeper = {seconds(10), "scheduler on " + machine.name};
  leader.zones = utc_zone;
  leader_ = std::make_shared<scheduler::Scheduler>(hub, scheduler_keys(), std::move(leader));
  refresh();
  agent_->start();
  if (machine.can_lead) leader_->start();
}

void SchedulerProcess::refresh() {
  machine_.scheduler_saw_drain = machine_.drains_jobs;
  agent_->set_reboot_postponed(machine_.postpones_reboot);
  agent_->drain_for_reboot(machine_.drains_jobs);
  agent_->set_unhealthy(!machine_.status.healthy || machine_.status.regressed);
  agent_->set_needs_reboot(machine_.shows_need_of_reboot());
}

void SchedulerProcess::shut_down() {
  leader_->stop();
  spawn(scheduler::Agent::leave(agent_, Duration::zero(), {}), [](const auto&) {});
}

}  // namespace conclave::sim::rollout
