#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "rollout/oracle.hpp"
#include "rollout/steps.hpp"

namespace conclave::sim::rollout {

/// A locksmithd: the real agent and its view of a simulated machine.
class LocksmithProcess final : public locksmith::fleet::Host {
 public:
  using Done = locksmith::fleet::Done;
  LocksmithProcess(const recipes::core::HubPtr& hub, Steps& steps, Oracle& oracle);

  void tick();
  void look_now() { agent_->look_now(); }
  /// As on SIGTERM.
  void shut_down() {
    agent_->leave([] {});
  }
  /// Call it before the process is killed, or the agent would react to the failure of its requests.
  void stop() { agent_->stop(); }

  [[nodiscard]] locksmith::WallMillis wall() const override;
  Result<void> save(const std::string& journal) override;
  Result<void> save_safeguards(const locksmith::Safeguards& safeguards) override;
  void check_need(std::function<void(locksmith::Need)> done) override;
  void check_shutdown(bool or_scheduled, std::function<void(bool)> done) override;
  void check_machine(locksmith::fleet::Purpose purpose, bool is_draining,
                     std::function<void(locksmith::MachineChecks)> done) override;
  void check_members(std::vector<std::string> claimed, std::function<void(locksmith::MemberChecks)> done) override;
  void run_hooks(locksmith::fleet::HookCall call, std::function<void(Done)> done) override;
  void stop_drain() override { is_drain_killed_ = true; }
  [[nodiscard]] std::string drain_progress() const override { return steps_.last_line; }
  void check_services(locksmith::fleet::ServiceCheck what, locksmith::fleet::Purpose purpose,
                      std::function<void(Done)> done) override;
  void check_action(locksmith::Action action, std::function<void(Done)> done) override;
  void run_action(locksmith::Action action, std::function<void(Done)> done) override;
  void warn_users(std::function<void(bool)> done) override;
  void reboot(std::function<void(locksmith::fleet::NoReboot)> failed) override;
  void check_health(locksmith::fleet::HealthScope scope, std::function<void(locksmith::Checks)> done) override;
  void notify(const locksmith::todo::Notify& notice) override { machine_.notices.push_back(notice); }
  [[nodiscard]] Result<locksmith::OffsetAt> zone(const std::string&) override { return locksmith::fixed_offset(0); }
  void show(const locksmith::fleet::Shown& shown) override;
  void give_up(const Error& why) override { throw Violation("locksmithd of " + machine_.name + " gives up: " + why.message()); }

 private:
  struct Child {
    Command command;
    std::function<void(Done)> done;
  };
  void run(Command command, std::function<void(Done)> done) { children_.push_back({std::move(command), std::move(done)}); }
  void soon(std::function<void()> work);
  [[nodiscard]] locksmith::Need need();

  Steps& steps_;
  MachineState& machine_;
  Oracle& oracle_;
  Prng prng_;
  std::vector<Child> children_;
  bool is_drain_killed_ = false;
  std::shared_ptr<locksmith::fleet::Agent> agent_;
};

}  // namespace conclave::sim::rollout
