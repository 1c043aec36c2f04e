#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/assert.hpp"
#include "conclave/base/time.hpp"
#include "conclave/locksmith_core/clearance.hpp"
#include "conclave/locksmith_core/journal.hpp"
#include "conclave/locksmith_core/life_state.hpp"
#include "conclave/locksmith_core/need.hpp"
#include "conclave/locksmith_core/records.hpp"
#include "conclave/locksmith_core/window_fit.hpp"

/// The life of a machine's reboots and actions as a state machine: what happens goes in, what is to be done comes out. It has no
/// clock, no file and no store; whoever drives it does what it says, in that order, and tells it what came of it.
namespace conclave::locksmith {

enum class Strategy : std::uint8_t {
  off,     ///< never reboots; gives back what is held from before
  reboot,  ///< in the window, without a slot unless the machine runs a voter of conclave
  lock,    ///< in the window, with a slot of the group
};
[[nodiscard]] std::string_view name_of(Strategy strategy);
/// "etcd-lock" is an old name of lock.
[[nodiscard]] Result<Strategy> parse_strategy(std::string_view text);

/// Machines with voters take turns whatever their strategy: with equal windows they would otherwise go down together.
[[nodiscard]] bool needs_slot(Strategy strategy, const MemberChecks& cluster);

struct LifeOptions {
  Strategy strategy = Strategy::lock;
  Duration warn_time = std::chrono::minutes(5);        ///< for users who are logged in
  Duration health_hold = std::chrono::seconds(30);     ///< health must hold this long after the boot, and again under traffic
  Duration health_pause = std::chrono::seconds(5);     ///< between two looks at it
  Duration reboot_patience = std::chrono::minutes(5);  ///< a reboot that was asked for and has not come is asked for again
  Duration retry_pause = std::chrono::seconds(5);      ///< after what the network or the disk made fail
  Duration failure_pause = std::chrono::minutes(10);   ///< after hooks that failed or refusals, before the next try to reboot
  int refusals_max = 3;                                ///< of the reboot in a row; then the slot goes to others meanwhile
  int requests_max = 3;                                ///< reboot requests that were accepted without effect; then no more are made
  int failed_attempts_max = 3;                         ///< in a row; then the machine needs an operator, but keeps trying
};

/// The moment at which something happens, with the conditions as they were last checked. With Looked they are fresh.
struct Now : Conditions {
  Instant time{};  ///< of a clock that is never set
  WallMillis wall = 0;
  WallMillis window_changes = 0;  ///< when the window opens or closes next; zero: not foreseen
  bool is_only_slot_taken = false;  ///< the group has one slot, which is among `other_slots`
};

namespace happened {
/// Once, before anything else. The boot id that the machine has now, and what the disk had.
struct Began {
  std::string boot;
  std::optional<Journal> journal;
};
struct NeedKnown {
  Need need;
};
/// The machine has a slot: taken by this daemon's wait, or seen in the store.
struct SlotSeen {
  Revision token;
  std::string boot;         ///< that it was taken under
  bool from_daemon = true;  ///< else a person took it, and gives it back unless the machine reboots
  std::string reason;       ///< it was taken for
};
struct SlotGone {};
struct QueueFailed {
  std::string detail;
};
/// The answer to Look.
struct Looked {
  Need need;
  Revision token;          ///< of the machine's slot; zero: none
  bool goes_down = false;  ///< a shutdown is under way, whoever asked for it
  bool moved = false;      ///< the slot is from before the machine got another group or id
  std::vector<std::string> members{};  ///< that the slot's claim names
  std::string missing_report{};        ///< says which machine on probation has not confirmed that it still works
  std::string suspect{};               ///< says which machine has a failure that may yet turn out to be a regression
  bool is_borrowed = false;            ///< as in OwnSlot
  bool is_untried = false;             ///< the need has changed since the grant, and now needs a trial
};
struct LookFailed {
  std::string detail;
};
struct HooksDone {
  bool ok = true;
  std::string detail;
  std::optional<Obstacle> obstacle{};  ///< the drain has not failed, but met this
};
struct UsersWarned {
  bool anybody = false;
};
/// The answer to Act, whether the action has worked or not.
struct Acted {
  bool needs_reboot = false;  ///< because of the action
};
struct RebootFailed {
  std::string detail;
  bool certain = true;  ///< else the machine may go down yet
};
struct Health {
  bool ok = true;
  std::string detail;
  Cause cause = Cause::health;  ///< if it is not ok
  bool is_certain = true;       ///< false: a step cannot tell yet
};
/// An operator has accepted the checks that fail.
struct Accepted {};
struct Released {};
struct ReleaseFailed {
  std::string detail;
};
/// The time that was asked for came, or the window changed.
struct Woken {};
}  // namespace happened
using Event = std::variant<happened::Began, happened::NeedKnown, happened::SlotSeen, happened::SlotGone, happened::QueueFailed,
                           happened::Looked, happened::LookFailed, happened::HooksDone, happened::UsersWarned,
                           happened::RebootFailed, happened::Health, happened::Released, happened::ReleaseFailed, happened::Woken,
                           happened::Accepted, happened::Acted>;

namespace todo {
/// Puts it on the disk, for good, before anything that comes after.
struct Save {
  Journal journal;
};
/// For the present need.
struct Queue {
  bool has_window_opened = false;  ///< so other machines queue at this moment too, and their needs may be older
};
struct LeaveQueue {};
/// At need, slot and all conditions: linearizable, and answered by Looked or LookFailed.
struct Look {};
struct PreHooks {};
/// Ends PreHooks early. They are still answered, once nothing of them runs any more.
struct StopDrain {};
struct PostHooks {};
struct WarnUsers {};
/// Answered only if it is refused, or if nobody knows.
struct Reboot {};
/// Calls the action, and reverts it if that fails.
struct Act {
  std::optional<Action> action;  ///< nothing: settle the one that a crash has interrupted
};
struct CheckHealth {
  bool undrained = false;  ///< include the checks that a drained machine cannot pass, and the machine's conclave members
};
struct Release {
  Deed deed = Deed::released;
  Revision token;
  std::string detail;  ///< for the history
};
struct Fulfil {
  Revision wish;
};
/// Runs the operator's notify command. Not answered.
struct Notify {
  std::string event;  ///< drain, reboot, action, return, cancel or failure
  std::string detail;
};
}  // namespace todo
using Effect = std::variant<todo::Save, todo::Queue, todo::LeaveQueue, todo::Look, todo::PreHooks, todo::PostHooks, todo::WarnUsers,
                            todo::Reboot, todo::CheckHealth, todo::Release, todo::Fulfil, todo::Notify, todo::StopDrain, todo::Act>;

class Life {
 public:
  explicit Life(LifeOptions options) : options_(options) {}

  [[nodiscard]] std::vector<Effect> step(const Event& event, const Now& now);

  [[nodiscard]] Stage stage() const { return static_cast<Stage>(state_.index()); }
  [[nodiscard]] Strategy strategy() const { return options_.strategy; }
  /// Idle, waiting or queueing.
  [[nodiscard]] bool is_at_rest() const { return stage() <= Stage::queueing; }
  /// After the boot, its last health check has passed, and it waits for the rest of the hold.
  [[nodiscard]] bool is_passing_checks() const;
  /// For people: what it waits for, or what went wrong last.
  [[nodiscard]] const std::string& detail() const { return obstacle_.detail; }
  [[nodiscard]] const Need& need() const { return need_; }
  [[nodiscard]] bool is_healthy() const;
  /// At rest, its health commands have begun to fail. Its driver must run them more often, until that counts or ends.
  [[nodiscard]] bool doubts_health() const { return is_at_rest() && healthy_ && failures_at_rest_.is_failing(); }
  /// As in Presence, before the slot is released.
  [[nodiscard]] std::string suspect() const;
  /// Whether a needed reboot waits for nothing but its turn, as far as the machine can tell without reading the whole group.
  [[nodiscard]] bool can_reboot_soon(const Now& now) const;
  /// Whether the machine will not get through its reboot unless an operator acts.
  [[nodiscard]] bool needs_person() const { return obstacle_.needs_operator || is_stopped_ || keeps_failing(); }
  /// What holds the machine up, for its group. The cause is none while it is idle or makes progress.
  [[nodiscard]] Obstacle status(const Now& now) const;
  /// When it wants to be woken.
  [[nodiscard]] std::optional<Instant> wake_at() const;
  [[nodiscard]] const Journal& journal() const { return journal_; }
  [[nodiscard]] Revision slot() const { return slot_.token; }
  /// The machine is drained, at least in part, and no reboot is under way. Its driver must then keep the need and all
  /// conditions fresh.
  [[nodiscard]] bool is_preparing() const;
  /// Why the machine must not go down with its slot; nothing if it may. may_go_down() is a part of this.
  [[nodiscard]] std::optional<Obstacle> why_not(const Now& now) const;
  /// It is drained for a reboot that has not happened yet, or about to be.
  [[nodiscard]] bool is_set_on_reboot() const;
  /// An action has begun since the machine was last at rest.
  [[nodiscard]] bool has_acted() const { return !journal_.acted.is_zero(); }
  /// The action that it needs, or else the one that it has under way.
  [[nodiscard]] std::optional<Action> current_action() const;
  /// A freeze does not hold back a second use of the slot: that takes the update to no further machine, and may end the freeze.
  [[nodiscard]] bool passes_freeze() const { return has_used_slot() && !attempt_.follows_action; }
  /// The machine has rebooted or run an action, and has not yet passed its checks.
  [[nodiscard]] bool is_recovering() const;
  /// It has been so for too long, or has failed under traffic, so its services are not just slow to start.
  [[nodiscard]] bool is_stuck() const { return is_recovering() && obstacle_.needs_operator; }
  /// The machine has rebooted or run an action since it took the slot that it holds.
  [[nodiscard]] bool has_used_slot() const { return !slot_.token.is_zero() && slot_.token == slot_.used; }

 private:
  using Effects = std::vector<Effect>;
  void on(const happened::Began& began, const Now& now, Effects& out);
  void on(const happened::NeedKnown& known, const Now& now, Effects& out);
  void on(const happened::SlotSeen& seen, const Now& now, Effects& out);
  void on(const happened::SlotGone& gone, const Now& now, Effects& out);
  void on(const happened::QueueFailed& failed, const Now& now, Effects& out);
  void on(const happened::Looked& looked, const Now& now, Effects& out);
  void on(const happened::LookFailed& failed, const Now& now, Effects& out);
  void on(const happened::HooksDone& done, const Now& now, Effects& out);
  void on(const happened::UsersWarned& warned, const Now& now, Effects& out);
  void on(const happened::RebootFailed& failed, const Now& now, Effects& out);
  void on(const happened::Health& health, const Now& now, Effects& out);
  void on(const happened::Released& released, const Now& now, Effects& out);
  void on(const happened::ReleaseFailed& failed, const Now& now, Effects& out);
  void on(const happened::Woken& woken, const Now& now, Effects& out);
  void on(const happened::Accepted& accepted, const Now& now, Effects& out);
  void on(const happened::Acted& acted, const Now& now, Effects& out);

  void enter(stages::Any next, std::string detail = {});
  void enter(stages::Any next, Obstacle obstacle);
  /// The same, and it is on the disk before what follows.
  void enter_for_good(stages::Any next, Effects& out, std::string detail = {});
  void be_idle(const Now& now, Effects& out);
  /// Idle or waiting: begins a reboot if it may.
  void consider(const Now& now, Effects& out);
  void check_health(const Now& now, Effects& out);
  void record_health_at_rest(const happened::Health& health, const Now& now);
  void await_shutdown(const Now& now, Effects& out);
  void undo(Effects& out, std::string why);
  /// Stops and undoes a drain that can no longer lead to a reboot.
  void review_drain(const Now& now, Effects& out);
  /// Undoes the drain, and decides when the next attempt may begin.
  void cancel_drain(Obstacle why, const Now& now, Effects& out);
  /// The next attempt waits a little, but this one does not count as failed.
  void defer(Obstacle why, const Now& now);
  void end_drain(const happened::HooksDone& done, const Now& now, Effects& out);
  /// The same, and the next try waits.
  void fail_try(Effects& out, Obstacle why);
  /// An obstacle at the last check is often brief, so the drain is undone only after a few more checks.
  void retry_or_fail(Obstacle why, const Now& now, Effects& out);
  void call_off(Obstacle why, const Now& now, Effects& out);
  void act(const Action& action, Effects& out);
  void request_reboot(const Now& now, Effects& out);
  /// Keeps the slot and the drain, and makes no request: an earlier one may still take effect.
  void hold(Obstacle why, const Now& now);
  /// A health check or a post-reboot hook has failed. It is retried without limit, but after a while an operator is needed.
  void stall(Cause cause, std::string detail, const Now& now);
  /// After stall(): whether it acts on a request for another reboot, in place of the next retry.
  bool reboot_again(const Now& now, Effects& out);
  void readmit(const happened::Looked& looked, const Now& now, Effects& out);
  void refuse_readmission(std::string why, const Now& now);
  /// A Look had no result. It is repeated, but a drained machine does not wait for ever.
  void look_again(const Obstacle& why, const Now& now, Effects& out);
  /// Notes in the journal what the coming reboot is for.
  void note_need();
  void begin_drain(const Now& now, Effects& out);
  /// Ends an attempt that did not lead to a reboot, once its drain is undone.
  void end_attempt(const Now& now, Effects& out);
  void release(Stage stage, std::string detail, Effects& out);
  [[nodiscard]] bool keeps_failing() const { return backoff_.failed_attempts >= options_.failed_attempts_max; }
  [[nodiscard]] bool may_still_reboot() const;
  /// Nothing unless the machine needs again, or still, what it rebooted for.
  [[nodiscard]] std::optional<Obstacle> in_vain() const;
  [[nodiscard]] bool is_readmitting() const;
  void check_invariants() const;
  /// The present stage must have this part.
  template <class Part>
  [[nodiscard]] Part& part() {
    Part* const found = stages::part_of<Part>(state_);
    CONCLAVE_ASSERT(found != nullptr);
    return *found;
  }
  /// Stores what the Look has found, and returns why_not().
  [[nodiscard]] std::optional<Obstacle> take_in(const happened::Looked& looked, const Now& now);
  /// The obstacle that keeps the machine out of the queue, if any.
  [[nodiscard]] std::optional<Obstacle> why_not_queue(const Now& now) const;
  /// Whether a try may begin now as far as windows go; else it waits for the next one.
  bool is_window_right(const Now& now);
  void wake_in(Duration span, const Now& now) { wake_at_ = now.time + span; }
  void wake_at_window(const Now& now);
  /// Whether a Look is to be answered.
  [[nodiscard]] bool is_looking() const;
  [[nodiscard]] bool has_rebooted() const { return !journal_.boot.empty() && journal_.boot != boot_; }

  LifeOptions options_;
  std::string boot_;
  stages::Any state_;
  Obstacle obstacle_;  ///< in this stage
  std::optional<Instant> wake_at_;
  std::optional<Instant> window_closes_;  ///< during a drain
  Journal journal_;  ///< as it is on the disk
  Need need_;
  SlotTenure slot_;
  RebootAttempt attempt_;
  RebootBackoff backoff_;
  LastReboot last_reboot_;
  WindowFit window_fit_;
  FailureHistory failures_at_rest_;
  bool healthy_ = true;
  bool is_stopped_ = false;  ///< by a restore of the cluster
};

}  // namespace conclave::locksmith
