#include "rollout/steps.hpp"

#include "conclave/scheduler_core/reboot.hpp"

namespace conclave::sim::rollout {

using locksmith::fleet::Done;

namespace {

/// For how long `gate` and `check` retry.
constexpr Duration poll_timeout = seconds(4);

Done fail_if(const std::optional<std::string>& problem) { return {!problem, problem.value_or("")}; }

}  // namespace

Command in_sequence(std::vector<Command> commands) {
  return [commands = std::move(commands), next = std::size_t{0}]() mutable -> Exit {
    Exit exit = commands.at(next)();
    if (!exit || !exit->ok || ++next == commands.size()) return exit;
    return std::nullopt;
  };
}

Command Steps::gate() { return ask(discovery::RebootGuard::check, poll_timeout); }

Command Steps::drain() {
  last_line.clear();
  return in_sequence({[this] { return drain_jobs(); }, drain_instances()});
}

Exit Steps::drain_jobs() {
  if (!machine.is_drained()) machine.drain_began = world.now();
  machine.drained_in_boot = machine.boot;
  machine.drains_jobs = true;
  SchedulerProcess* const agent = scheduler_unit.running();
  if (agent == nullptr) return wait_for(scheduler::drain_wait_text(machine.running_jobs));
  agent->refresh();
  std::vector<std::string> jobs;
  for (const scheduler::RunId& run : executor.runs()) jobs.push_back(run.job);
  return wait_for(scheduler::drain_wait_text(std::move(jobs)));
}

Command Steps::drain_instances() {
  const auto before = std::make_shared<discovery::AgentStatus>();
  const auto await_checks = [this, before] {
    *before = agent_status();
    if (!machine.discovery_file.reason)
      for (Instance& instance : machine.instances) instance.passed_before = instance.passes;
    return wait_for(awaited_before_drain(*before).value_or(""));
  };
  const auto begin = [this, before] {
    write(begin_drain(machine.discovery_file, *before, "update"));
    return Done{};
  };
  const auto await_records = [this] { return wait_for(awaited_for_drain(agent_status()).value_or("")); };
  const auto await_clients = [this, before, until = std::optional<Instant>()]() mutable {
    if (!until) until = world.now() + before->drain_time;
    return wait_for(world.now() < *until ? "waiting for --drain-time" : "");
  };
  return in_sequence({await_checks, claim(), begin, await_records, await_clients, gate()});
}

Command Steps::claim() {
  return [this, asking = ask(discovery::RebootGuard::claim, std::nullopt)] {
    discovery::RebootState state = machine.discovery_file;
    if (!state.wants_claim()) machine.claim_began = world.now();
    state.is_claiming = true;
    write(state);
    Exit exit = asking();
    if (!exit || exit->ok) return exit;
    ++report.refused_claims;
    state.is_claiming = false;
    write(state);
    return exit;
  };
}

Command Steps::undrain() {
  const auto instances = [this] {
    if (machine.discovery_file.reason) machine.serving_since = world.now();
    write({.passing = machine.discovery_file.passing});
    return Done{};
  };
  const auto jobs = [this] {
    machine.drains_jobs = false;
    return Done{};
  };
  return in_sequence({instances, jobs});
}

Command Steps::check() {
  return [this, deadline = world.now() + poll_timeout]() -> Exit {
    const discovery::AgentStatus status = agent_status();
    if (!status.has_started && world.now() < deadline) return std::nullopt;
    const auto problem = status.has_started ? failing_instance(status) : awaited_before_drain(status);
    if (problem) machine.check_failed_at = world.now();
    return fail_if(problem);
  };
}

Command Steps::discovery_health() {
  return [this] { return fail_if(awaited_for_health(machine.discovery_file, agent_status())); };
}

Command Steps::scheduler_health() {
  return [this] {
    const SchedulerProcess* const agent = scheduler_unit.running();
    return agent != nullptr && agent->is_registered() ? Done{} : Done{false, "the scheduler's agent is not registered"};
  };
}

Command Steps::ask(DiscoveryProcess::Question question, std::optional<Duration> timeout) {
  return [this, question, timeout, began = std::optional<Instant>(), answer = DiscoveryProcess::Answer()]() mutable -> Exit {
    if (!began) began = world.now();
    if (answer && !answer->has_value()) return std::nullopt;
    if (answer && (*answer)->has_value()) {
      const discovery::Refusal& refusal = (*answer)->value();
      return refusal ? Done{false, *refusal, true} : Done{};
    }
    if (timeout && world.now() - *began >= *timeout)
      return Done{false, "cannot tell whether the services can spare this machine", true};
    DiscoveryProcess* const agent = discovery_unit.running();
    answer = agent == nullptr ? nullptr : agent->ask(question);
    return std::nullopt;
  };
}

Exit Steps::wait_for(std::string awaited) {
  last_line = std::move(awaited);
  return last_line.empty() ? Exit(Done{}) : std::nullopt;
}

discovery::AgentStatus Steps::agent_status() const {
  const DiscoveryProcess* const agent = discovery_unit.running();
  return agent == nullptr ? discovery::AgentStatus() : agent->status();
}

void Steps::write(discovery::RebootState state) {
  machine.discovery_file = std::move(state);
  if (DiscoveryProcess* const agent = discovery_unit.running()) agent->refresh();
}

}  // namespace conclave::sim::rollout
