#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "agent/actions.hpp"
#include "agent/conditions.hpp"
#include "agent/drain.hpp"
#include "agent/health.hpp"
#include "agent/reports.hpp"
#include "agent/slots.hpp"
#include "agent/status.hpp"
#include "conclave/locksmith_core/own_report.hpp"
#include "conclave/locksmith_fleet/agent.hpp"
#include "conclave/locksmith_fleet/registrar.hpp"
#include "conclave/recipes_core/waiting.hpp"

namespace conclave::locksmith::fleet {

/// The parts of an Agent, and the state that they share. Events go into `life` through handle(), which passes each effect on to the
/// part that has that job. Every coroutine of a part begins with keep(), and every callback is wrapped in if_running().
struct AgentCore : std::enable_shared_from_this<AgentCore> {
  AgentCore(Group own_group, Host& own_host, AgentOptions own_options);
  AgentCore(const AgentCore&) = delete;
  AgentCore& operator=(const AgentCore&) = delete;
  ~AgentCore() { stop(); }

  void start(std::optional<Journal> journal);
  Detached leave(std::function<void()> done);
  void stop();
  void handle(const Event& event);
  /// Stops the agent if they cannot be saved.
  void set_safeguards(Safeguards changed);
  /// Brings the stored safeguards in line with the stage.
  void update_safeguards();

  [[nodiscard]] std::shared_ptr<AgentCore> keep() { return shared_from_this(); }
  [[nodiscard]] bool is_stopped() const { return stopped->raised(); }
  [[nodiscard]] const std::string& machine() const { return options.machine.machine; }
  [[nodiscard]] const std::string& boot() const { return options.machine.boot; }
  [[nodiscard]] Need need() const { return needs.whole(life.is_set_on_reboot()); }
  [[nodiscard]] Store& store() const { return group.store(); }
  /// A call that ends when the agent stops.
  [[nodiscard]] Call until_stop() const { return {Instant::max(), stopped}; }
  [[nodiscard]] Call within(Duration span) const { return {store().now() + span, stopped}; }

  /// A callback that does nothing once the agent has stopped.
  template <class Work>
  auto if_running(Work work) {
    return [weak = weak_from_this(), work = std::move(work)]<class... T>(T&&... values) {
      if (const auto self = weak.lock(); self && !self->is_stopped()) work(std::forward<T>(values)...);
    };
  }
  /// Waits for the answer to a call of the host, which never comes if the daemon stops.
  template <class T>
  Task<Result<T>> ask_host(std::function<void(std::function<void(T)>)> begin) {
    if (is_stopped()) co_return fail(Errc::cancelled, "the daemon has stopped");
    recipes::core::Waiting waiting(store(), until_stop());
    const auto answer = std::make_shared<T>();
    begin([answer, promise = waiting.promise()](T value) {
      *answer = std::move(value);
      promise->set(true);
    });
    Result<bool> answered = co_await waiting.wait();
    if (!answered) co_return fail(std::move(answered.error()));
    co_return std::move(*answer);
  }

  Group group;
  Host& host;
  const AgentOptions options;
  Life life{options.life};
  Safeguards safeguards = options.safeguards;
  Needs needs;
  Activity activity;
  std::uint64_t epoch = 0;  ///< grows with each drain and acceptance, which outdate the checks that are running
  bool is_leaving = false;
  std::shared_ptr<Registrar> registrar;
  std::shared_ptr<recipes::core::Signal> stopped = std::make_shared<recipes::core::Signal>();
  recipes::core::Listeners<> poll_now;

  ConditionMonitor conditions{*this};
  SlotKeeper slots{*this};
  ReportGatherer reports{*this};
  Drainer drainer{*this};
  ActionRunner actions{*this};
  HealthMonitor health{*this};
  StatusReporter status{*this};

 private:
  void carry_out(const Effect& effect);
  void look();
  /// The three loops: the group, the machine's need and health, and what changes faster than those.
  Detached follow();
  Detached poll();
  Detached monitor();
  Task<Result<bool>> await_change(GroupView view, bool with_health);

  std::unique_ptr<recipes::core::Timer> timer_;
  recipes::core::Subscription on_registered_;
};

/// For one request to the cluster.
inline constexpr Duration agent_request_timeout = seconds(10);

}  // namespace conclave::locksmith::fleet
