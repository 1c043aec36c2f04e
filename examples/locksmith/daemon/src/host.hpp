#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "conclave/client_loop.hpp"
#include "conclave/locksmith_fleet/agent.hpp"
#include "files.hpp"
#include "machine_tasks.hpp"
#include "notifier.hpp"
#include "options.hpp"

namespace conclave::locksmith::daemon {

/// This machine. Commands run on threads of their own; everything else, and every answer, is on the client's thread.
class SystemHost final : public fleet::Host {
 public:
  /// `gave_up`: called at most once, on the client's thread.
  SystemHost(const Options& options, StateDirectory& state, Client& client, std::function<void(Error)> gave_up);
  ~SystemHost() override;

  [[nodiscard]] WallMillis wall() const override;
  Result<void> save(const std::string& journal) override { return state_.save(journal); }
  Result<void> save_safeguards(const Safeguards& safeguards) override { return state_.save_safeguards(safeguards); }
  void check_need(std::function<void(Need)> done) override;
  void check_shutdown(bool or_scheduled, std::function<void(bool goes_down)> done) override;
  void check_machine(fleet::Purpose purpose, bool is_draining, std::function<void(MachineChecks)> done) override;
  void check_members(std::vector<std::string> claimed, std::function<void(MemberChecks)> done) override;
  void run_hooks(fleet::HookCall call, std::function<void(fleet::Done)> done) override;
  void stop_drain() override { drain_stop_.request_stop(); }
  [[nodiscard]] std::string drain_progress() const override { return tasks_.drain_progress(); }
  void check_services(fleet::ServiceCheck what, fleet::Purpose purpose, std::function<void(fleet::Done)> done) override;
  void check_action(Action action, std::function<void(fleet::Done)> done) override;
  void run_action(Action action, std::function<void(fleet::Done)> done) override;
  void warn_users(std::function<void(bool)> done) override;
  void reboot(std::function<void(fleet::NoReboot)> failed) override;
  void check_health(fleet::HealthScope scope, std::function<void(Checks)> done) override;
  void notify(const todo::Notify& notice) override;
  [[nodiscard]] Result<OffsetAt> zone(const std::string& name) override;
  void show(const fleet::Shown& shown) override;
  void give_up(const Error& why) override;

  /// Why no member can be reached; empty if one can. It is shown in place of the agent's trouble, of which it is the cause.
  void set_connection_trouble(std::string trouble);

  /// Stops every command and waits for their ends. Any thread but the client's.
  void stop_jobs();

 private:
  /// Runs `work` on a thread of its own and what it returns on the client's.
  void start(std::function<std::function<void()>(std::stop_token)> work);
  /// The same for work whose result goes to `done`.
  template <class T, class Work>
  void start(std::function<void(T)> done, Work work) {
    start([done = std::move(done), work = std::move(work)](const std::stop_token& stop) -> std::function<void()> {
      return [done, result = work(stop)] { done(result); };
    });
  }
  [[nodiscard]] std::map<std::string, std::string> variables(const fleet::Purpose& purpose = {}) const;
  [[nodiscard]] std::string wall_message(const std::string& text) const;

  const Options& options_;
  StateDirectory& state_;
  std::shared_ptr<ClientLoop> loop_;
  std::function<void(Error)> gave_up_;
  MachineTasks tasks_;
  Notifier notifier_;
  std::stop_source drain_stop_;
  bool has_warned_users_ = false;
  struct Job {
    std::atomic<bool> done = false;
    std::jthread thread;
  };
  std::list<std::shared_ptr<Job>> jobs_;
  std::string reason_;
  std::string last_line_;
  std::optional<fleet::Shown> shown_;
  std::string connection_trouble_;
};

}  // namespace conclave::locksmith::daemon
