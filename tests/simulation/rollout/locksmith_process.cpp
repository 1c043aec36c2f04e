#include "rollout/locksmith_process.hpp"

#include <utility>

namespace conclave::sim::rollout {

LocksmithProcess::LocksmithProcess(const recipes::core::HubPtr& hub, Steps& steps, Oracle& oracle)
    : steps_(steps), machine_(steps.machine), oracle_(oracle), prng_(hub->store().random()) {
  locksmith::fleet::AgentOptions options;
  options.machine.machine = options.machine.host = machine_.name;
  options.machine.boot = machine_.name + "-boot-" + std::to_string(machine_.boot);
  options.safeguards = machine_.safeguards;
  const locksmith::fleet::Group group(hub, {seconds(10), machine_.name}, machine_.group);
  agent_ = std::make_shared<locksmith::fleet::Agent>(group, *this, std::move(options));
  agent_->start(machine_.journal.empty() ? std::nullopt : std::optional(locksmith::decode_journal(machine_.journal).value()));
}

void LocksmithProcess::tick() {
  for (Child& child : std::exchange(children_, {})) {
    const bool is_delayed = prng_.chance(1, 10);
    if (const Exit exit = is_delayed ? std::nullopt : child.command())
      child.done(*exit);
    else
      children_.push_back(std::move(child));
  }
}

void LocksmithProcess::soon(std::function<void()> work) {
  run([] { return Done{}; }, [work = std::move(work)](const Done&) { work(); });
}

locksmith::WallMillis LocksmithProcess::wall() const { return steps_.world.now().time_since_epoch() / milliseconds(1); }

Result<void> LocksmithProcess::save(const std::string& journal) {
  if (locksmith::decode_journal(journal).value().stage == locksmith::Stage::releasing) oracle_.check_release(machine_);
  machine_.journal = journal;
  return {};
}

Result<void> LocksmithProcess::save_safeguards(const locksmith::Safeguards& safeguards) {
  machine_.safeguards = safeguards;
  return {};
}

void LocksmithProcess::check_need(std::function<void(locksmith::Need)> done) {
  soon([this, done = std::move(done)] {
    done(machine_.pending ? locksmith::Need{true, "update " + std::to_string(machine_.pending->version), 0, {}}
                          : locksmith::Need{});
  });
}

void LocksmithProcess::check_shutdown(bool, std::function<void(bool)> done) {
  soon([this, done = std::move(done)] { done(machine_.is_shutting_down); });
}

void LocksmithProcess::check_machine(std::function<void(locksmith::MachineChecks)> done) {
  run(steps_.gate(), [done = std::move(done)](const Done& gate) { done({.service = gate.detail}); });
}

/// The cluster runs elsewhere. The world `reboots` covers machines that run its members.
void LocksmithProcess::check_members(std::vector<std::string>, std::function<void(locksmith::MemberChecks)> done) {
  soon([done = std::move(done)] { done({}); });
}

void LocksmithProcess::run_hooks(bool before, std::function<void(Done)> done) {
  if (!before) return run(steps_.undrain(), std::move(done));
  is_drain_killed_ = false;
  run([this, drain = steps_.drain()] { return is_drain_killed_ ? Exit(Done{false, "killed"}) : drain(); }, std::move(done));
}

void LocksmithProcess::check_services(locksmith::fleet::ServiceCheck what, std::function<void(Done)> done) {
  using locksmith::fleet::ServiceCheck;
  switch (what) {
    case ServiceCheck::gate: return run(steps_.gate(), std::move(done));
    case ServiceCheck::check: return run(steps_.check(), std::move(done));
    case ServiceCheck::health: return run(steps_.discovery_health(), std::move(done));
  }
}

void LocksmithProcess::warn_users(std::function<void(bool)> done) {
  soon([this, done = std::move(done)] { done(prng_.chance(1, 30)); });
}

void LocksmithProcess::reboot(std::function<void(locksmith::fleet::NoReboot)>) {
  oracle_.check_reboot(machine_);
  machine_.is_shutting_down = true;
}

void LocksmithProcess::check_health(bool undrained, std::function<void(Done)> done) {
  if (undrained) return run(in_sequence({steps_.scheduler_health(), steps_.discovery_health()}), std::move(done));
  soon([done = std::move(done)] { done({}); });  // there is no health-command by default
}

void LocksmithProcess::show(const locksmith::fleet::Shown& shown) {
  machine_.status = shown;
  note(steps_.world, machine_.name,
       std::string(name_of(shown.stage)) + " (" + std::string(name_of(shown.blocked_by)) + ") " + shown.detail +
           (shown.failing.empty() ? "" : ", failing") + (shown.regressed ? ", regressed" : ""));
}

}  // namespace conclave::sim::rollout
