#pragma once

#include <atomic>
#include <future>
#include <mutex>

#include "cluster.hpp"
#include "conclave/locksmith_fleet/agent.hpp"
#include "conclave/recipes/own/run.hpp"

namespace conclave::locksmith {

/// A real agent with its own connection, on a machine that exists only in memory. Its drain lasts until finish_drain().
class FakeMachine final : public fleet::Host {
 public:
  FakeMachine(const test::Cluster& cluster, std::size_t number) : cluster_(cluster), number_(number) { boot(); }
  ~FakeMachine() override { power_off(); }

  void boot() {
    client_.emplace(cluster_.client());
    base_.emplace(*client_);
    fleet::AgentOptions options;
    options.machine.machine = std::string(26, 'a') + std::to_string(100'000 + number_);
    options.machine.host = "web-" + std::to_string(number_);
    options.machine.boot = std::string(35, 'b') + std::to_string(++boots_);
    // Only after a reboot: a thousand agents that poll this often would overload the test's machine.
    if (boots_ > 1) options.life.health_hold = options.life.health_pause = milliseconds(100);
    options.safeguards = safeguards_;
    need_ = {};
    wants_reboot_ = false;
    on_loop([&] {
      agent_ = std::make_shared<fleet::Agent>(fleet::Group(base_->hub, {seconds(10), "test"}, "default"), *this, options);
      agent_->start(journal_);
    });
  }
  void power_off() {
    if (!client_) return;
    on_loop([&] { std::exchange(agent_, nullptr)->stop(); });
    base_.reset();
    client_.reset();
  }
  void need_reboot(std::int64_t priority = 0) {
    base_->loop->post([this, priority] {
      need_ = {true, "/run/reboot-required exists", priority, {}, wall()};
      agent_->look_now();
    });
  }
  void set_failing(bool failing) {
    on_loop([&] {
      is_failing_ = failing;
      agent_->look_now();
    });
  }
  /// False if no hook runs yet: the stage `draining` begins with a health check.
  bool finish_drain() {
    bool runs = false;
    on_loop([&] {
      runs = drain_done_ != nullptr;
      answer(std::exchange(drain_done_, nullptr), {});
    });
    return runs;
  }
  [[nodiscard]] bool wants_reboot() const { return wants_reboot_; }
  [[nodiscard]] fleet::Shown shown() const {
    const std::scoped_lock lock(mutex_);
    return shown_;
  }

 private:
  using OnDone = std::function<void(fleet::Done)>;

  void on_loop(const std::function<void()>& work) {
    std::promise<void> done;
    base_->loop->post([&] {
      work();
      done.set_value();
    });
    done.get_future().wait();
  }
  template <class T>
  void answer(std::function<void(T)> done, T value) {
    if (done) base_->loop->post([done = std::move(done), value = std::move(value)] { done(value); });
  }

  [[nodiscard]] WallMillis wall() const override { return base_->hub->store().wall_millis(); }
  Result<void> save(const std::string& journal) override {
    journal_ = decode_journal(journal).value();
    return {};
  }
  Result<void> save_safeguards(const Safeguards& safeguards) override {
    safeguards_ = safeguards;
    return {};
  }
  void check_need(std::function<void(Need)> done) override { answer(done, need_); }
  void check_shutdown(bool, std::function<void(bool)> done) override { answer(done, false); }
  void check_machine(fleet::Purpose, bool, std::function<void(MachineChecks)> done) override { answer(done, {}); }
  void check_members(std::vector<std::string>, std::function<void(MemberChecks)> done) override { answer(done, {}); }
  void run_hooks(fleet::HookCall call, OnDone done) override {
    if (!call.before) return answer(done, {});
    drain_done_ = std::move(done);
  }
  void stop_drain() override { answer(std::exchange(drain_done_, nullptr), {false, "stopped"}); }
  [[nodiscard]] std::string drain_progress() const override { return {}; }
  void check_action(Action, OnDone done) override { answer(done, {}); }
  void run_action(Action, OnDone done) override { answer(done, {}); }
  void check_services(fleet::ServiceCheck what, fleet::Purpose, OnDone done) override {
    answer(done, is_failing_ && what == fleet::ServiceCheck::check ? fleet::Done{false, "web is down"} : fleet::Done{});
  }
  void warn_users(std::function<void(bool)> done) override { answer(done, false); }
  void reboot(std::function<void(fleet::NoReboot)>) override { wants_reboot_ = true; }
  void check_health(fleet::HealthScope scope, std::function<void(Checks)> done) override {
    const bool fails = is_failing_ && (scope == fleet::HealthScope::monitored || scope == fleet::HealthScope::all);
    answer(done, Checks{Check{"step web", fails ? Check::Outcome::failed : Check::Outcome::passed, "web is down"}});
  }
  void notify(const todo::Notify&) override {}
  [[nodiscard]] Result<OffsetAt> zone(const std::string&) override { return fixed_offset(0); }
  void show(const fleet::Shown& shown) override {
    const std::scoped_lock lock(mutex_);
    shown_ = shown;
  }
  void give_up(const Error&) override { std::abort(); }

  const test::Cluster& cluster_;
  std::size_t number_;
  int boots_ = 0;
  std::optional<Client> client_;
  std::optional<recipes::Base> base_;
  std::atomic<bool> wants_reboot_ = false;
  mutable std::mutex mutex_;
  fleet::Shown shown_;  ///< under the mutex
  // While the machine runs, only its client's thread uses the rest.
  std::shared_ptr<fleet::Agent> agent_;
  std::optional<Journal> journal_;
  Safeguards safeguards_;
  Need need_;
  bool is_failing_ = false;
  OnDone drain_done_;
};

}  // namespace conclave::locksmith
