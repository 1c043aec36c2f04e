#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/locksmith_core/life.hpp"
#include "conclave/locksmith_core/own_report.hpp"
#include "conclave/locksmith_core/probation.hpp"
#include "conclave/locksmith_core/reboot_calendar.hpp"
#include "conclave/locksmith_core/slot_ownership.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/locksmith_fleet/registrar.hpp"

namespace conclave::locksmith::fleet {

struct Done {
  bool ok = true;
  std::string detail;
  bool service_objects = false;  ///< it is not ok because a service cannot spare the machine
  bool timed_out = false;        ///< it is not ok because a step was still running at the timeout
  bool awaits_reboot = false;    ///< the service objects only because another machine is rebooting
};

/// The calls for the steps that monitor services. They are cheap, and may be made during a drain.
enum class ServiceCheck : std::uint8_t {
  gate,     ///< can the services spare this machine?
  check,    ///< do all of its instances pass their checks?
  accept,   ///< stop expecting what does not work now
  undrain,  ///< end what HookCall::will_retry has left drained
};

/// Which checks to run. The result always lists every health command and step, the others as skipped.
enum class HealthScope : std::uint8_t {
  baseline,   ///< before a drain: the commands. Steps count as passed, because their `drain` records what works
  commands,   ///< the commands; on a drained machine, only those that the drain did not break
  monitored,  ///< the commands, and the steps that may be polled
  all,
};

struct HookCall {
  bool before = true;         ///< drain; otherwise undrain
  bool on_probation = false;  ///< of a drain: the steps add to their record of what works, and do not replace it
  bool will_retry = false;    ///< of an undrain: the drain timed out, so a step may keep new work away until the next attempt
};

/// Why a reboot that was asked for does not come.
struct NoReboot {
  std::string why;
  bool certain = true;  ///< else it may come yet
};

/// What a daemon does to its machine. Called on the store's thread; answers come there too, once, and never from within the call.
class Host {
 public:
  virtual ~Host() = default;
  /// The machine's clock, by which windows open.
  [[nodiscard]] virtual WallMillis wall() const = 0;
  /// On the disk when it returns.
  virtual Result<void> save(const std::string& journal) = 0;
  virtual Result<void> save_safeguards(const Safeguards& safeguards) = 0;
  /// Whether the machine itself needs a reboot.
  virtual void check_need(std::function<void(Need)> done) = 0;
  /// Whether the machine is going down already, whoever asked for it. With `or_scheduled`, a shutdown at a later time counts too.
  virtual void check_shutdown(bool or_scheduled, std::function<void(bool goes_down)> done) = 0;
  virtual void check_machine(std::function<void(MachineChecks)> done) = 0;
  /// Need not probe any member if none runs on this machine and `claimed` is empty.
  virtual void check_members(std::vector<std::string> claimed, std::function<void(MemberChecks)> done) = 0;
  /// Before the reboot (drain) or after it. Commands that take too long are stopped and have failed.
  virtual void run_hooks(HookCall call, std::function<void(Done)> done) = 0;
  /// Ends the drain that runs, if any. Its `done` is still called.
  virtual void stop_drain() = 0;
  /// What the running step of the drain has said last; may be empty.
  [[nodiscard]] virtual std::string drain_progress() const = 0;
  virtual void check_services(ServiceCheck what, std::function<void(Done)> done) = 0;
  virtual void warn_users(std::function<void(bool anybody)> done) = 0;
  /// Called back unless the machine reboots, presently.
  virtual void reboot(std::function<void(NoReboot)> failed) = 0;
  /// Calls may overlap.
  virtual void check_health(HealthScope scope, std::function<void(Checks)> done) = 0;
  virtual void notify(const todo::Notify& notice) = 0;
  [[nodiscard]] virtual Result<OffsetAt> zone(const std::string& name) = 0;
  /// Something that people may want to know has changed.
  virtual void show(const struct Shown& shown) = 0;
  /// The daemon cannot go on, and is told nothing any more.
  virtual void give_up(const Error& why) = 0;
};

/// What a daemon tells other programs of its machine.
struct Shown {
  Stage stage = Stage::idle;
  std::string detail;
  Need need;
  bool healthy = true;
  Revision slot;
  bool window_open = true;
  WallMillis window_changes = 0;
  std::string trouble;        ///< with the policy or the store
  bool needs_person = false;  ///< it does nothing before somebody has looked
  Cause blocked_by = Cause::none;
  std::vector<std::string> warnings{};  ///< about settings that work, but perhaps not as the operator expects
  std::string failing{};                ///< these two as in Presence
  bool regressed = false;
  bool operator==(const Shown&) const = default;
};

struct AgentOptions {
  LifeOptions life;
  Claim machine;                       ///< its ids and names
  std::string system_host;             ///< what the system calls itself, if that is another name than the claim has
  std::vector<Window> windows;         ///< of the machine: these and the group's must be open
  std::string zone = "UTC";            ///< of the machine's windows
  Duration check_pause = seconds(60);  ///< between two looks at the machine's need and health
  milliseconds presence_ttl{30'000};
  Safeguards safeguards{};  ///< what save_safeguards() wrote last
};

/// A machine's daemon without its machine: drives its Life, between the group in the store and a Host. All on the store's thread.
class Agent : public std::enable_shared_from_this<Agent> {
 public:
  Agent(Group group, Host& host, AgentOptions options);
  ~Agent();

  /// `journal`: what save() wrote last.
  void start(std::optional<Journal> journal);
  /// Like stop(), but first tells the group that the silence to come is on purpose. Calls `done` within two seconds.
  void leave(std::function<void()> done) { sign_off(shared_from_this(), std::move(done)); }
  /// Nothing is done any more, and no answer waited for.
  void stop();
  /// The machine's own need is looked at now and not at the next time.
  void look_now();
  [[nodiscard]] const Life& life() const { return life_; }

 private:
  using Self = std::shared_ptr<Agent>;
  void handle(const Event& event);
  void carry_out(const Effect& effect);
  void act(const todo::Save& what);
  void act(const todo::Queue& what);
  void act(const todo::LeaveQueue& what);
  void act(const todo::Look& what);
  void act(const todo::PreHooks& what);
  void act(const todo::StopDrain& what);
  void act(const todo::PostHooks& what);
  void act(const todo::WarnUsers& what);
  void act(const todo::Reboot& what);
  void act(const todo::CheckHealth& what);
  void act(const todo::Release& what);
  void act(const todo::Fulfil& what);
  void act(const todo::Notify& what);
  /// A callback that does nothing once this has stopped.
  template <class... T, class Work>
  std::function<void(T...)> if_running(Work work) {
    return [weak = weak_from_this(), work = std::move(work)](T... values) {
      const auto self = weak.lock();
      if (self && !self->stop_->raised()) work(*self, std::move(values)...);
    };
  }
  /// Reads the slots that matter to may_go_down(), and stores them with the results of the host's checks.
  static Task<Result<bool>> store_checks(Self self, MachineChecks machine, MemberChecks cluster, Call call);
  /// Checks the conditions while the machine waits, and then reports its need.
  void check_while_waiting();
  static Detached finish_check(Self self, MachineChecks machine, MemberChecks cluster);
  void check_members_are_back();
  [[nodiscard]] bool uses_slot() const { return needs_slot(options_.life.strategy, conditions_.cluster); }
  [[nodiscard]] std::vector<std::string> warnings() const;

  /// Polls what may interrupt a drain, and the machine's service instances.
  static Detached monitor(Self self);
  void poll_need();
  void poll_service_gate();
  void note_objection(const Done& done);
  void poll_instances();
  /// Undrains the steps that wait for another attempt, if none is in sight.
  void review_retry();
  /// The same for what only the whole group shows.
  static Detached review_turn(Self self);
  void end_retry();
  void set_retries_drain(bool retries);
  /// Stops the agent if they cannot be saved.
  void set_safeguards(Safeguards safeguards);
  void check_cluster_id(const GroupView& view);

  /// Runs the checks of the probation, and answers the requests that came before.
  void poll_probation();
  static Detached judge_probation(Self self, Checks checks, Revision asked, std::uint64_t epoch);
  /// Brings the stored safeguards in line with the stage.
  void update_safeguards();
  /// Stores what Probation has decided, and reports it.
  void record_verdict(Safeguards verdict);
  static Detached follow_requests(Self self);
  static Task<Result<bool>> accept(Self self, KeyValue request);
  static Detached gather_reports(Self self);
  /// The rest of a Look.
  void check_conditions();
  void drain(const Checks& before);
  void judge_health(const Checks& checks, bool undrained);
  static Detached notify_silence(Self self, std::string freeze);
  static Detached sign_off(Self self, std::function<void()> done);

  static Detached follow(Self self);
  static Task<Result<bool>> await_change(Self self, GroupView view, bool with_health);
  static Detached poll(Self self);
  static Detached queue(Self self, Claim claim, Call call);
  static Task<Result<bool>> await_registration(Self self, Call call);
  static Task<Result<bool>> look_behind(Self self, Call call);
  static Detached look(Self self, bool goes_down, MachineChecks machine, MemberChecks cluster);
  static Detached release(Self self, todo::Release what);
  static Detached fulfil(Self self, Revision wish);
  void seen(const GroupView& view);
  void use_policy(const GroupView& view);
  [[nodiscard]] Now now() const;
  void arm();
  void tell();

  /// The calls of the host that are under way, and must not be made twice at once.
  struct Running {
    bool need = false;
    bool conditions = false;
    bool gate = false;
    bool instances = false;
    bool health = false;
    bool probation = false;
    bool undrain = false;
  };
  /// Fresh reports, in both directions.
  struct Reports {
    Revision asked;       ///< the last request to this machine
    Revision answered;    ///< the last one before checks that had a result
    std::string missing;  ///< see happened::Looked
    std::shared_ptr<recipes::core::Signal> end_wait;  ///< set while this machine waits for reports
  };
  /// Of the group.
  struct LastRead {
    bool is_known = false;
    ClusterId cluster;
    bool has_old_spacing = false;  ///< see GroupView::rests_after_release
    std::string trouble;           ///< with the store or the policy
  };

  Group group_;
  Host& host_;
  AgentOptions options_;

  // The pure parts, which decide.
  Life life_;
  Probation probation_{options_.life.health_hold};
  Safeguards safeguards_ = options_.safeguards;
  SlotOwnership slots_{group_.name(), options_.machine, options_.system_host};
  Needs needs_;
  RebootCalendar calendar_{options_.windows};

  // The results of calls.
  Conditions conditions_{.checked = false};  ///< as last checked; now() adds the windows and the registration
  LastRead last_read_;
  Activity activity_;
  std::optional<Shown> shown_;  ///< nothing: what stands there is from before

  // The calls themselves.
  Running running_;
  Reports reports_;
  std::uint64_t epoch_ = 0;  ///< grows with each drain and acceptance, which outdate the checks that are running
  bool is_drain_stopped_ = false;
  bool is_leaving_ = false;
  std::shared_ptr<Registrar> registrar_;
  std::shared_ptr<recipes::core::Signal> stop_ = std::make_shared<recipes::core::Signal>();
  std::shared_ptr<recipes::core::Signal> leave_queue_;
  std::unique_ptr<recipes::core::Timer> timer_;
  recipes::core::Subscription on_registered_;
  recipes::core::Listeners<> poll_now_;
};

}  // namespace conclave::locksmith::fleet
