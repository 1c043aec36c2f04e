#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "conclave/recipes_core/cached_view.hpp"
#include "conclave/recipes_core/hub.hpp"
#include "conclave/scheduler/executor.hpp"
#include "conclave/scheduler/writes.hpp"

namespace conclave::scheduler {

struct AgentOptions {
  std::string name;
  milliseconds ttl{10'000};
  AgentRecord record;                        ///< capacity, labels, host, whether it answers
  std::map<std::string, std::string> env{};  ///< what each run finds beside its own variables
  milliseconds report_running_after{500};
  milliseconds progress_every{2000};
  /// Receives a line for the log when the lease or a run is lost.
  std::function<void(const std::string&)> log{};
  /// How long a postponed reboot keeps all new jobs away. The limit keeps a job that never ends from stopping all others.
  milliseconds last_resort_after = Settings().reboot_wait;
};

/// Takes what is assigned to it, has it carried out, and reports.
///
/// - It is there as long as its key hangs on its lease. Each write has that key as its guard, and compares the assignment.
/// - **It fences itself.** What it runs is ended when no renewal came for two thirds of a TTL, before anybody can give it to
/// another.
/// - A report that comes too late is refused and counted; what it told of is done anew elsewhere.
/// - A run that outlives the lease (lost_runs.hpp) goes on instead, and is reported under the next lease.
/// - After a restart it goes on with what still runs. An assignment that was accepted and that it knows nothing of may still run
///   where it was before: it waits for a TTL before it says that it is lost.
class Agent : public std::enable_shared_from_this<Agent> {
 public:
  using Self = std::shared_ptr<Agent>;
  Agent(recipes::core::HubPtr hub, Keys keys, AgentOptions options, Executor& executor);

  void start();
  /// It ends what it has within `within`, gives the rest back, and goes. True when everything was said in time.
  static recipes::core::Task<Result<bool>> leave(Self self, Duration within, recipes::core::Call call) {
    return leave_in_order(std::move(self), within, std::move(call));
  }
  /// It takes no new work and goes, and what it has goes on without it: for `away` nobody else is given it, and the next process of
  /// this name takes it over. True if the store knows; else what runs ends when its time is over.
  static recipes::core::Task<Result<bool>> step_aside(Self self, milliseconds away, recipes::core::Call call) {
    return step_aside_in_order(std::move(self), away, std::move(call));
  }
  /// While it is set, the agent starts no job and tells the schedulers so. Running jobs go on. May be called before start().
  void drain_for_reboot(bool drains);
  /// Set from the first drain that its jobs have outlasted until the reboot, or until that is called off. Between the drains, the
  /// agent starts no job either; after `last_resort_after`, it starts those that no other agent can take.
  void set_reboot_postponed(bool is_postponed);
  /// While it is set, the schedulers prefer other agents for new jobs. May be called before start().
  void set_needs_reboot(bool needs);
  /// The same, but they also prefer agents that need a reboot to this one.
  void set_unhealthy(bool is_unhealthy);
  /// The client has moved to a cluster that replaced the known one. Stops all runs, because that cluster may not know of them.
  void on_cluster_replaced();
  /// Lets go of everything at once and tells nobody; what runs goes on until its time is over.
  void stop();

  struct Counts {
    std::uint64_t accepted = 0;
    std::uint64_t reported = 0;
    std::uint64_t succeeded = 0;  ///< of the runs that came to an end here, whether or not that could be said
    std::uint64_t failed = 0;
    std::uint64_t cut_off = 0;  ///< given back, cancelled, or ended by the fence
    std::uint64_t refused = 0;
    std::uint64_t sessions = 0;
    std::uint64_t fenced = 0;  ///< sessions that were lost, and what ran was ended
  };
  [[nodiscard]] const Counts& counts() const { return counts_; }
  [[nodiscard]] std::size_t held() const { return held_.size(); }
  [[nodiscard]] bool is_registered() const { return session_ != nullptr; }
  /// Until its lease can end if nobody renews it.
  [[nodiscard]] std::optional<Duration> lease_left() const {
    return session_ ? std::optional(session_->lease->until() - store().now()) : std::nullopt;
  }
  /// Another process took its name: it does nothing any more.
  [[nodiscard]] bool was_replaced() const { return replaced_; }

 private:
  /// One lease: from its registration to its loss.
  struct Session {
    recipes::core::KeptLeasePtr lease;
    Guard guard;
    Revision registered;
    Instant since;
    std::string stored;  ///< the value of the agent's key, as far as it is known
    bool is_publishing = false;
  };
  using SessionPtr = std::shared_ptr<Session>;
  /// An assignment that is being taken care of.
  struct Held {
    Seat seat;
    RunId run;
    Stop stop = Stop::none;
    std::string reason;
    bool there = true;  ///< the assignment
    bool outlives = false;      ///< its run may outlive the session that accepted it
    bool is_elsewhere = false;  ///< it may run on another machine of this name for a long time
    std::optional<RunState> end;
    recipes::core::Listeners<> changed;
  };
  using HeldPtr = std::shared_ptr<Held>;
  enum class Accepted : std::uint8_t { yes, not_ours, orphan, given_up };
  struct Acceptance {
    Accepted accepted = Accepted::given_up;
    Spec spec;
    bool is_inherited = false;  ///< an earlier process or session accepted it here, and did not start it
  };

  static recipes::core::Task<Result<bool>> leave_in_order(Self self, Duration within, recipes::core::Call call);
  static recipes::core::Task<Result<bool>> step_aside_in_order(Self self, milliseconds away, recipes::core::Call call);
  static recipes::core::Detached serve_file(Self self, KeyValue stored);
  static recipes::core::Detached run(Self self);
  static recipes::core::Task<Result<SessionPtr>> enroll(Self self);
  static recipes::core::Task<Result<bool>> serve(Self self, SessionPtr session);
  static recipes::core::Task<Result<bool>> remember(Self self, recipes::core::Call call);
  static recipes::core::Detached announce(Self self);
  static recipes::core::Detached publish(Self self, SessionPtr session);
  static recipes::core::Task<Result<bool>> tell_refused(Self self, SessionPtr session, recipes::core::Call call);
  static recipes::core::Detached handle(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> take_on(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> adopt(Self self, HeldPtr held);
  static recipes::core::Task<Result<Acceptance>> accept_it(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> await_renewal(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> wait_for_orphan(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> outwait_orphan(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> watch_over(Self self, SessionPtr session, HeldPtr held);
  static recipes::core::Task<bool> tell(Self self, SessionPtr session, HeldPtr held, RunRecord run);
  static recipes::core::Task<bool> tell_progress(Self self, SessionPtr session, HeldPtr held, RunRecord run);
  static recipes::core::Task<bool> await_change(Self self, HeldPtr held, Instant until);
  void reconcile();
  void look_at_held(const recipes::core::MirrorState& state);
  void forget_strays(const recipes::core::MirrorState& state);
  void keep_fence(const Session& session);
  void finish(const HeldPtr& held);
  void count(Phase phase);
  void log(const std::string& line) const;
  void give_back_all();
  [[nodiscard]] bool holds_work_here() const;
  [[nodiscard]] std::optional<RunState> refusal_to_start(const Held& held, const Spec& spec, bool in_time) const;
  /// The session in which to write about `held`, which was accepted in `accepted_in`.
  [[nodiscard]] SessionPtr session_for(const Held& held, const SessionPtr& accepted_in) const {
    return held.outlives && session_ ? session_ : accepted_in;
  }
  void heard(const WatchNotice& notice, const SessionPtr& session);
  [[nodiscard]] bool is_over() const { return stop_->raised() || store().is_closed(); }
  [[nodiscard]] AgentRecord wanted() const;
  [[nodiscard]] Txn put_wanted(LeaseId lease) const { return put_agent(keys_, options_.name, wanted(), lease); }
  [[nodiscard]] RunOrder order(const Held& held, Spec spec) const;
  [[nodiscard]] RunRecord verdict(const Held& held) const;
  [[nodiscard]] recipes::core::Store& store() const { return hub_->store(); }

  recipes::core::HubPtr hub_;
  Keys keys_;
  AgentOptions options_;
  Executor& executor_;
  std::shared_ptr<recipes::core::Keeper> keeper_;
  recipes::core::ViewPtr view_;
  recipes::core::Subscription on_view_;
  recipes::core::ViewPtr asks_;  ///< null: it does not answer
  recipes::core::Subscription on_asks_;
  std::shared_ptr<recipes::core::Signal> stop_ = std::make_shared<recipes::core::Signal>();
  std::map<std::string, HeldPtr> held_;
  std::map<std::string, Revision> ended_;  ///< assignments that were reported and may still be in the view
  recipes::core::Listeners<> moved_;
  SessionPtr session_;
  SessionPtr left_;  ///< that it stepped aside from: its lease ends by itself, after what runs on it
  Counts counts_;
  bool first_ = true;                            ///< whoever had the name before: it is this process's now
  struct Registration {
    ClusterId cluster;
    std::int64_t at_ms = 0;
  };
  Registration last_registration_;
  std::optional<std::uint64_t> refused_before_;  ///< of earlier processes of this name; not known before it is registered
  std::uint64_t announced_ = 0;                  ///< refusals of this process that the store knows of
  bool announcing_ = false;
  bool leaving_ = false;
  bool reboots_ = false;
  std::optional<Instant> postponed_since_;
  bool replaced_ = false;
};

}  // namespace conclave::scheduler
