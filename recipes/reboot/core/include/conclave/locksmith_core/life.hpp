#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/locksmith_core/clearance.hpp"
#include "conclave/locksmith_core/journal.hpp"
#include "conclave/locksmith_core/records.hpp"
#include "conclave/locksmith_core/window_fit.hpp"

/// The life of a machine's reboots as a state machine: what happens goes in, what is to be done comes out. It has no clock, no file
/// and no store; whoever drives it does what it says, in that order, and tells it what came of it.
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

/// Why a reboot is needed, if it is.
struct Need {
  bool needed = false;
  std::string reason;
  std::int64_t priority = 0;
  Revision wish;  ///< if it is somebody's wish
  WallMillis since = 0;   ///< when the need arose
  bool renewed = false;   ///< it arose after the last drain, although it may have the same reason as the need before
  std::string problem{};  ///< why it cannot be determined whether a reboot is needed
  bool operator==(const Need&) const = default;
};

/// The moment at which something happens, with the conditions as they were last checked. With Looked they are fresh.
struct Now : Conditions {
  Instant time{};  ///< of a clock that is never set
  WallMillis wall = 0;
  WallMillis window_changes = 0;  ///< when the window opens or closes next; zero: not foreseen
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
};
struct LookFailed {
  std::string detail;
};
struct HooksDone {
  bool ok = true;
  std::string detail;
  bool service_objects = false;  ///< the drain was refused for the sake of a service, which is no failure
};
struct UsersWarned {
  bool anybody = false;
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
                           happened::Accepted>;

namespace todo {
/// Puts it on the disk, for good, before anything that comes after.
struct Save {
  Journal journal;
};
struct Queue {
  std::string reason;
  std::int64_t priority = 0;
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
  std::string event;  ///< drain, reboot, return, cancel or failure
  std::string detail;
};
}  // namespace todo
using Effect = std::variant<todo::Save, todo::Queue, todo::LeaveQueue, todo::Look, todo::PreHooks, todo::PostHooks, todo::WarnUsers,
                            todo::Reboot, todo::CheckHealth, todo::Release, todo::Fulfil, todo::Notify, todo::StopDrain>;

class Life {
 public:
  explicit Life(LifeOptions options) : options_(options) {}

  [[nodiscard]] std::vector<Effect> step(const Event& event, const Now& now);

  [[nodiscard]] Stage stage() const { return stage_; }
  /// For people: what it waits for, or what went wrong last.
  [[nodiscard]] const std::string& detail() const { return detail_; }
  [[nodiscard]] const Need& need() const { return need_; }
  [[nodiscard]] bool is_healthy() const;
  /// Whether the machine will not get through its reboot unless an operator acts.
  [[nodiscard]] bool needs_person() const { return needs_operator_ || is_stopped_ || keeps_failing(); }
  /// What holds the machine up, for its group. The cause is none while it is idle or makes progress.
  [[nodiscard]] Obstacle status(const Now& now) const;
  /// When it wants to be woken.
  [[nodiscard]] std::optional<Instant> wake_at() const { return wake_at_; }
  [[nodiscard]] const Journal& journal() const { return journal_; }
  [[nodiscard]] Revision slot() const { return slot_; }
  /// The machine is drained, at least in part, and no reboot is under way. Its driver must then keep the need and the conditions
  /// of interrupts_drain() fresh.
  [[nodiscard]] bool is_preparing() const;
  /// The machine has rebooted and has not yet passed its checks.
  [[nodiscard]] bool is_recovering() const;
  /// It has been so for too long, or has failed under traffic, so its services are not just slow to start.
  [[nodiscard]] bool is_stuck() const { return is_recovering() && needs_operator_; }
  /// The machine has rebooted since it took the slot that it holds.
  [[nodiscard]] bool has_used_slot() const { return !slot_.is_zero() && slot_ == used_slot_; }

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

  void enter(Stage stage, std::string detail = {});
  void enter(Stage stage, Obstacle obstacle);
  /// The same, and it is on the disk before what follows.
  void enter_for_good(Stage stage, Effects& out, std::string detail = {});
  void be_idle(const Now& now, Effects& out);
  /// Idle or waiting: begins a reboot if it may.
  void consider(const Now& now, Effects& out);
  void check_health(const Now& now, Effects& out);
  void await_shutdown(const Now& now, Effects& out);
  void undo(Effects& out, std::string why);
  /// Stops and undoes a drain that can no longer lead to a reboot.
  void review_drain(const Now& now, Effects& out);
  /// The next attempt waits a little, but this one does not count as failed.
  void defer(Obstacle why, const Now& now);
  void end_drain(const happened::HooksDone& done, const Now& now, Effects& out);
  /// The same, and the next try waits.
  void fail_try(Effects& out, Obstacle why);
  /// An obstacle at the last check is often brief, so the drain is undone only after a few more checks.
  void retry_or_fail(Obstacle why, const Now& now, Effects& out);
  void call_off(Obstacle why, const Now& now, Effects& out);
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
  [[nodiscard]] bool keeps_failing() const { return failed_attempts_ >= options_.failed_attempts_max; }
  [[nodiscard]] bool may_still_reboot() const;
  /// Whether the machine needs again, or still, what it rebooted for, and nobody wishes that it tries once more.
  [[nodiscard]] bool was_in_vain() const;
  [[nodiscard]] std::optional<Obstacle> why_not(const happened::Looked& looked, const Now& now) const;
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
  Stage stage_ = Stage::idle;
  std::string detail_;
  Cause cause_ = Cause::none;
  bool needs_operator_ = false;  ///< in this stage
  Need need_;
  Revision slot_;
  Revision used_slot_;        ///< the last slot that was seen to be from an earlier boot
  Journal journal_;           ///< as it is on the disk
  std::string rebooted_for_;  ///< the reason of the last reboot, until the need was seen gone; then empty
  bool healthy_ = true;
  bool drained_ = false;  ///< pre-reboot hooks have run, or begun
  bool failed_ = false;   ///< the try that is being undone failed, rather than being called off
  int refusals_ = 0;      ///< of the reboot, in this try
  int asked_ = 0;         ///< how often a reboot was asked for in this try and not refused
  int failed_attempts_ = 0;    ///< in a row, for this need
  bool saw_shutdown_ = false;  ///< at the last Look
  bool restarted_ = false;     ///< the daemon has restarted since the last reboot request, under the same boot id
  bool holding_ = false;       ///< see hold()
  bool is_stopping_drain_ = false;  ///< `detail_` says why
  bool is_stopped_ = false;         ///< by a restore of the cluster
  bool is_readmitting_ = false;     ///< reboot_again() waits for its Look
  bool is_requeued_ = false;        ///< it waits for a new slot for that reboot, without leaving its stage
  bool has_passed_ = false;         ///< a health check, in this stage
  std::string readmission_obstacle_;
  std::string release_detail_;
  std::optional<Instant> stalled_since_;  ///< the first failure in this stage
  WindowFit window_fit_;
  bool was_closed_ = false;           ///< the window, when it was looked at last
  bool needs_longer_window_ = false;  ///< not even all of a window is enough
  std::optional<Instant> healthy_since_;
  std::optional<Instant> not_before_;  ///< no new try
  Obstacle failure_;                   ///< of the last attempt that failed
  Obstacle queue_failure_;             ///< if `not_before_` is due to the queue or a service, and not to `failure_`
  std::optional<Instant> wake_at_;
};

}  // namespace conclave::locksmith
