#include "conclave/locksmith_core/life.hpp"

#include <utility>
#include <algorithm>
#include <string>

#include "conclave/base/assert.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {

std::string_view name_of(Strategy strategy) {
  switch (strategy) {
    case Strategy::off: return "off";
    case Strategy::reboot: return "reboot";
    case Strategy::lock: return "lock";
  }
  return {};
}

Result<Strategy> parse_strategy(std::string_view text) {
  for (const Strategy strategy : {Strategy::off, Strategy::reboot, Strategy::lock})
    if (name_of(strategy) == text) return strategy;
  if (text == "etcd-lock") return Strategy::lock;
  return fail(Errc::invalid_argument, "'" + std::string(text) + "' is not a strategy; use off, reboot or lock");
}

bool needs_slot(Strategy strategy, const MemberChecks& cluster) {
  return strategy != Strategy::reboot || runs_protected_voter(cluster);
}

namespace {
/// Appended to the journal's reason for the second reboot in a row with that reason. There is no third.
constexpr const char* second_time = " again";

bool reports_failure(const Effect& effect) {
  const auto* notify = std::get_if<todo::Notify>(&effect);
  return notify != nullptr && notify->event == "failure";
}
}  // namespace

std::vector<Effect> Life::step(const Event& event, const Now& now) {
  Effects out;
  const bool needed_operator = needs_person();
  is_stopped_ = !now.restore.empty();
  std::visit([&](const auto& what) { on(what, now, out); }, event);
  review_drain(now, out);
  if (needs_person() && !needed_operator && std::ranges::none_of(out, reports_failure))
    out.emplace_back(todo::Notify{"failure", status(now).detail});
  return out;
}

Obstacle Life::status(const Now& now) const {
  if (!now.restore.empty()) return {Cause::restore, now.restore, true};
  Obstacle current{cause_, detail_, needs_operator_};
  if (stage_ == Stage::queueing) {
    const auto obstacle = may_go_down(now);
    current = obstacle && is_enforced_by_queue(obstacle->cause) ? *obstacle : Obstacle{Cause::queue, detail_};
  }
  if (!keeps_failing() || needs_operator_) return current;
  std::string detail = std::to_string(failed_attempts_) + " attempts have failed; " + failure_.detail;
  if (current.cause != Cause::none && current.cause != Cause::queue && current.detail != failure_.detail)
    detail += "; the next one waits: " + current.detail;
  return {failure_.cause, std::move(detail), true};
}

/// An update can create the sentinel file just after a boot, so a renewed need gets one more reboot. A boot script may create it as
/// well, so it does not get two.
bool Life::was_in_vain() const {
  if (!need_.needed || !need_.wish.is_zero() || rebooted_for_.empty()) return false;
  return rebooted_for_ == need_.reason + second_time || (rebooted_for_ == need_.reason && !need_.renewed);
}

/// A request that was accepted may be carried out at any later time, as with `at` or a slow management controller. An operator can
/// overrule that by evicting the machine. A restart of the daemon that removed the need was a soft reboot, which keeps the boot id.
bool Life::may_still_reboot() const {
  return asked_ > 0 && !slot_.is_zero() && options_.strategy != Strategy::off && !(restarted_ && !need_.needed);
}

bool Life::is_looking() const {
  return is_readmitting_ || stage_ == Stage::admitting || stage_ == Stage::confirming || (stage_ == Stage::rebooting && !wake_at_);
}

bool Life::is_healthy() const { return healthy_ && stage_ != Stage::checking && stage_ != Stage::verifying; }

void Life::enter(Stage stage, std::string detail) { enter(stage, Obstacle{Cause::none, std::move(detail)}); }

void Life::enter(Stage stage, Obstacle obstacle) {
  stage_ = stage;
  detail_ = std::move(obstacle.detail);
  cause_ = obstacle.cause;
  needs_operator_ = obstacle.needs_operator;
  holding_ = false;
  is_stopping_drain_ = false;
  is_readmitting_ = false;
  has_passed_ = false;
  readmission_obstacle_.clear();
  stalled_since_.reset();
  wake_at_.reset();
}

void Life::enter_for_good(Stage stage, Effects& out, std::string detail) {
  enter(stage, std::move(detail));
  journal_.stage = stage;
  journal_.token = slot_;
  out.emplace_back(todo::Save{journal_});
}

void Life::be_idle(const Now& now, Effects& out) {
  if (std::exchange(is_requeued_, false)) out.emplace_back(todo::LeaveQueue{});
  const Journal before = std::exchange(journal_, Journal{});
  journal_.reason = rebooted_for_;
  slot_ = used_slot_ = {};
  drained_ = false;
  asked_ = 0;
  enter(Stage::idle);
  if (journal_ != before) out.emplace_back(todo::Save{journal_});
  consider(now, out);
}

void Life::on(const happened::Began& began, const Now& now, Effects& out) {
  boot_ = began.boot;
  if (began.journal && !mutants::forget_journal) journal_ = *began.journal;
  slot_ = journal_.token;
  if (journal_.stage == Stage::idle) rebooted_for_ = journal_.reason;
  switch (journal_.stage) {
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::admitting: return be_idle(now, out);
    case Stage::draining:
    case Stage::warning:
    case Stage::confirming:
      drained_ = true;
      if (has_rebooted()) return check_health(now, out);
      enter(Stage::admitting, "interrupted by a daemon restart");
      out.emplace_back(todo::Look{});
      return;
    case Stage::rebooting:
      drained_ = true;
      if (has_rebooted()) return check_health(now, out);
      // Perhaps the machine is about to go down: neither is the slot given back nor the reboot asked for twice.
      enter(Stage::rebooting, "a reboot was requested");
      asked_ = 1 + journal_.repeats;
      restarted_ = true;
      return wake_in(options_.reboot_patience, now);
    case Stage::undoing:
    case Stage::returning:
      drained_ = true;
      if (has_rebooted()) return check_health(now, out);
      return undo(out, "interrupted by a daemon restart");
    case Stage::checking:
    case Stage::restoring:
    case Stage::verifying:
    case Stage::releasing: drained_ = true; return check_health(now, out);
  }
}

void Life::on(const happened::NeedKnown& known, const Now& now, Effects& out) {
  const Need before = std::exchange(need_, known.need);
  if (need_.wish > before.wish) not_before_.reset();
  if (stage_ != Stage::idle && stage_ != Stage::waiting && stage_ != Stage::queueing) return;  // it is looked at where it matters
  const bool is_same_need = need_.needed && (rebooted_for_ == need_.reason || rebooted_for_ == need_.reason + second_time);
  if (!rebooted_for_.empty() && !is_same_need && need_.problem.empty()) {
    rebooted_for_.clear();
    journal_.reason.clear();
    out.emplace_back(todo::Save{journal_});
  }
  if (stage_ != Stage::queueing) return consider(now, out);
  if (need_.needed && need_.priority == before.priority && !why_not_queue(now)) return;
  out.emplace_back(todo::LeaveQueue{});
  if (!need_.needed) return be_idle(now, out);
  consider(now, out);
}

void Life::on(const happened::SlotSeen& seen, const Now& now, Effects& out) {
  used_slot_ = seen.boot == boot_ ? Revision{} : seen.token;
  const bool at_rest = stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing;
  if (!at_rest) {
    is_requeued_ = false;
    if (slot_.is_zero() && stage_ != Stage::admitting) slot_ = seen.token;
    return;
  }
  if (seen.boot == boot_ && !seen.from_daemon) return;
  const bool was_queueing = stage_ == Stage::queueing;
  if (was_queueing) out.emplace_back(todo::LeaveQueue{});
  slot_ = seen.token;
  if (seen.boot != boot_) {
    journal_.boot = seen.boot;
    journal_.reason = seen.reason;
    return check_health(now, out);
  }
  enter(Stage::admitting, need_.reason);
  out.emplace_back(todo::Look{});
}

void Life::on(const happened::SlotGone&, const Now& now, Effects& out) {
  slot_ = {};
  switch (stage_) {
    case Stage::admitting:
      if (!needs_slot(options_.strategy, now.cluster)) return;
      if (!drained_) return be_idle(now, out);
      return undo(out, "the slot was revoked");
    case Stage::warning:
    case Stage::confirming:
      if (!needs_slot(options_.strategy, now.cluster)) return;
      return undo(out, "the slot was revoked");
    case Stage::returning: return be_idle(now, out);
    case Stage::draining:  // review_drain() stops it
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::rebooting:  // too late
    case Stage::checking:
    case Stage::restoring:
    case Stage::verifying:
    case Stage::releasing:
    case Stage::undoing: return;
  }
}

void Life::on(const happened::QueueFailed& failed, const Now& now, Effects&) {
  is_requeued_ = false;
  if (stage_ != Stage::queueing) return;
  defer({Cause::connection, failed.detail}, now);
  enter(Stage::waiting, queue_failure_);
  wake_at_ = not_before_;
}

void Life::defer(Obstacle why, const Now& now) {
  queue_failure_ = std::move(why);
  not_before_ = now.time + options_.retry_pause;
}

/// The slot stays, and nothing is asked for or undone: an inhibitor may hold a shutdown up for long.
void Life::await_shutdown(const Now& now, Effects& out) {
  const std::string why = "a shutdown is in progress";
  if (stage_ == Stage::admitting) {
    detail_ = why;  // if it is called off, the machine is drained before it reboots
  } else if (journal_.stage == Stage::rebooting) {
    enter(Stage::rebooting, why);
  } else {
    journal_.boot = boot_;
    enter_for_good(Stage::rebooting, out, why);
  }
  wake_in(options_.reboot_patience, now);
}

void Life::on(const happened::Looked& looked, const Now& now, Effects& out) {
  if (!is_looking()) return;
  if (is_readmitting_) return readmit(looked, now, out);
  const bool was_cancelled = std::exchange(saw_shutdown_, looked.goes_down) && !looked.goes_down;
  if (looked.goes_down) return await_shutdown(now, out);
  if (was_cancelled) asked_ = 0;
  need_ = looked.need;
  slot_ = looked.token;
  if (auto why = why_not(looked, now)) return call_off(std::move(*why), now, out);
  if (!looked.missing_report.empty()) return look_again({Cause::queue, looked.missing_report}, now, out);
  if (asked_ >= options_.requests_max) {
    if (need_.wish.is_zero() || need_.wish == journal_.wish)
      return hold({Cause::reboot,
                   "the reboot was requested " + std::to_string(asked_) +
                       " times, but the boot id has not changed; reboot the machine, or retry with `locksmithctl need-reboot`",
                   true},
                  now);
    asked_ = 1;
  }
  if (stage_ == Stage::admitting) return begin_drain(now, out);
  note_need();
  request_reboot(now, out);
}

void Life::note_need() {
  journal_.boot = boot_;
  journal_.wish = need_.wish;
  journal_.reason = need_.reason + (need_.renewed && rebooted_for_.starts_with(need_.reason) ? second_time : "");
}

void Life::begin_drain(const Now& now, Effects& out) {
  note_need();
  window_fit_.begin(now.wall, now.window_changes);
  drained_ = true;
  refusals_ = asked_ = 0;
  enter_for_good(Stage::draining, out, need_.reason);
  out.emplace_back(todo::Notify{"drain", need_.reason});
  out.emplace_back(todo::PreHooks{});
}

void Life::request_reboot(const Now& now, Effects& out) {
  CONCLAVE_ASSERT(drained_);
  journal_.repeats = asked_;
  enter_for_good(Stage::rebooting, out, need_.reason);
  if (asked_ > 0) {
    cause_ = Cause::reboot;
    detail_ = "reboot requested " + std::to_string(asked_) + (asked_ == 1 ? " time" : " times") + ", but the machine is still up";
  }
  ++asked_;
  restarted_ = false;
  wake_in(options_.reboot_patience, now);
  out.emplace_back(todo::Notify{"reboot", detail_});
  out.emplace_back(todo::Reboot{});
}

void Life::call_off(Obstacle why, const Now& now, Effects& out) {
  if (may_still_reboot()) {
    why.detail += "; the reboot that was requested may still happen, so the machine keeps its slot; if you have cancelled it, run "
                  "`locksmithctl evict`";
    return hold({Cause::reboot, std::move(why.detail), true}, now);
  }
  // The drain itself may have caused these, as when it makes an alert fire. Without a pause the machine would drain in a loop.
  const bool may_recur = why.cause == Cause::inhibitor || why.cause == Cause::gate || why.cause == Cause::cluster ||
                         why.cause == Cause::connection || why.cause == Cause::reboot || why.cause == Cause::queue;
  if (stage_ == Stage::confirming && may_recur) return retry_or_fail(std::move(why), now, out);
  if (drained_ && !now.window_open) window_fit_.call_off(now.wall, journal_.wish);
  if (drained_) return undo(out, std::move(why.detail));
  if (slot_.is_zero()) {
    enter(Stage::idle, std::move(why.detail));
    return consider(now, out);
  }
  journal_.boot = boot_;
  release(Stage::returning, std::move(why.detail), out);
}

void Life::retry_or_fail(Obstacle why, const Now& now, Effects& out) {
  if (++refusals_ >= options_.refusals_max) {
    if (!may_still_reboot()) return fail_try(out, std::move(why));
    asked_ = options_.requests_max;
    return hold({why.cause, std::move(why.detail), true}, now);
  }
  why.needs_operator = false;
  enter(Stage::confirming, std::move(why));
  wake_in(options_.retry_pause, now);
}

void Life::hold(Obstacle why, const Now& now) {
  enter(Stage::rebooting, std::move(why));
  holding_ = true;
  wake_in(options_.reboot_patience, now);
}

void Life::stall(Cause cause, std::string detail, const Now& now) {
  cause_ = cause;
  detail_ = std::move(detail);
  if (!stalled_since_) stalled_since_ = now.time;
  if (now.time - *stalled_since_ >= options_.failure_pause) needs_operator_ = true;
}

void Life::release(Stage stage, std::string detail, Effects& out) {
  CONCLAVE_ASSERT(stage == Stage::releasing || stage == Stage::returning);
  release_detail_ = detail;
  enter_for_good(stage, out, std::move(detail));
  out.emplace_back(todo::Release{stage == Stage::releasing ? Deed::released : Deed::returned, slot_, release_detail_});
}

void Life::on(const happened::LookFailed& failed, const Now& now, Effects& out) {
  if (!is_looking()) return;
  if (is_readmitting_) return refuse_readmission(failed.detail, now);
  look_again({Cause::connection, failed.detail}, now, out);
}

void Life::look_again(const Obstacle& why, const Now& now, Effects& out) {
  if (is_preparing() && ++refusals_ >= options_.refusals_max) {
    defer(why, now);
    return undo(out, why.detail);
  }
  cause_ = why.cause;
  detail_ = why.detail;
  wake_in(options_.retry_pause, now);
}

void Life::undo(Effects& out, std::string why) {
  journal_.boot = boot_;
  release_detail_ = why;
  enter_for_good(Stage::undoing, out, std::move(why));
  out.emplace_back(todo::Notify{failed_ ? "failure" : "cancel", detail_});
  out.emplace_back(todo::PostHooks{});
}

void Life::fail_try(Effects& out, Obstacle why) {
  failed_ = true;
  ++failed_attempts_;
  failure_ = {why.cause, why.detail};
  queue_failure_ = {};
  undo(out, std::move(why.detail));
}

void Life::end_attempt(const Now& now, Effects& out) {
  if (!slot_.is_zero() && !has_used_slot()) return release(Stage::returning, release_detail_, out);
  if (std::exchange(failed_, false)) not_before_ = now.time + options_.failure_pause;
  if (slot_.is_zero()) return be_idle(now, out);
  check_health(now, out);  // the reboot before this attempt has still to prove itself
}

void Life::on(const happened::HooksDone& done, const Now& now, Effects& out) {
  switch (stage_) {
    case Stage::draining: return end_drain(done, now, out);
    case Stage::restoring:
    case Stage::undoing:
      if (!done.ok) {
        stall(Cause::undrain, "post-reboot hooks failed: " + done.detail, now);
        healthy_ = false;
        if (reboot_again(now, out)) return;
        return wake_in(options_.retry_pause, now);
      }
      healthy_ = true;
      if (stage_ == Stage::undoing) return end_attempt(now, out);
      healthy_since_.reset();
      enter(Stage::verifying, "after the post-reboot hooks");
      out.emplace_back(todo::CheckHealth{true});
      return;
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::admitting:
    case Stage::warning:
    case Stage::confirming:
    case Stage::rebooting:
    case Stage::checking:
    case Stage::verifying:
    case Stage::releasing:
    case Stage::returning: return;
  }
}

void Life::on(const happened::UsersWarned& warned, const Now& now, Effects& out) {
  if (stage_ != Stage::warning) return;
  if (warned.anybody && options_.warn_time > Duration::zero()) {
    detail_ = "users are logged in";
    return wake_in(options_.warn_time, now);
  }
  enter(Stage::confirming, need_.reason);
  out.emplace_back(todo::Look{});
}

void Life::on(const happened::RebootFailed& failed, const Now& now, Effects& out) {
  if (stage_ != Stage::rebooting || asked_ == 0) return;
  if (!failed.certain) {  // as if it had been accepted, but people are told
    detail_ = "the outcome of the reboot request is unknown: " + failed.detail;
    return;
  }
  // The machine is not about to go down. What refuses may change its mind in a moment; others do not wait for it for long.
  --asked_;
  retry_or_fail({Cause::reboot, "the reboot failed: " + failed.detail}, now, out);
}

void Life::on(const happened::Woken&, const Now& now, Effects& out) {
  const bool at_rest = stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing;
  // The window or the group may have changed, which matters only to a machine that waits for that.
  if (!at_rest && (!wake_at_ || (now.time < *wake_at_ && !holding_))) return;
  switch (stage_) {
    case Stage::idle:
    case Stage::waiting: return consider(now, out);
    case Stage::queueing:
      if (!why_not_queue(now)) return wake_at_window(now);
      out.emplace_back(todo::LeaveQueue{});
      return consider(now, out);
    case Stage::warning:
      enter(Stage::confirming, need_.reason);
      out.emplace_back(todo::Look{});
      return;
    case Stage::rebooting:  // it did not come; until more is known the machine may go down yet
    case Stage::admitting:
    case Stage::confirming: out.emplace_back(todo::Look{}); return wake_at_.reset();
    case Stage::checking:
    case Stage::verifying: out.emplace_back(todo::CheckHealth{stage_ == Stage::verifying}); return wake_at_.reset();
    case Stage::restoring:
    case Stage::undoing: out.emplace_back(todo::PostHooks{}); return wake_at_.reset();
    case Stage::releasing: out.emplace_back(todo::Release{Deed::released, slot_, release_detail_}); return wake_at_.reset();
    case Stage::returning: out.emplace_back(todo::Release{Deed::returned, slot_, release_detail_}); return wake_at_.reset();
    case Stage::draining: return;
  }
}

namespace {
/// The wall clock can jump, so the window is checked at least this often, however far away it is.
constexpr Duration window_look_max = std::chrono::minutes(1);

Obstacle in_vain(const std::string& reason) {
  return {Cause::need, reason + ", even after a reboot; remove the cause, or retry with `locksmithctl need-reboot`", true};
}
}  // namespace

void Life::wake_at_window(const Now& now) {
  if (now.window_changes == 0) return;
  const Duration until = milliseconds(std::max<WallMillis>(1, now.window_changes - now.wall));
  wake_in(std::min(until, window_look_max), now);
}

bool Life::is_window_right(const Now& now) {
  if (!now.window_open) {
    was_closed_ = true;
    enter(Stage::waiting, needs_longer_window_ ? Obstacle{Cause::window, window_fit_.why_not(), true} : *why_not_queue(now));
    return false;
  }
  const bool has_just_opened = std::exchange(was_closed_, false);
  if (has_just_opened) window_fit_.open();
  const bool fits = window_fit_.allows(now.wall, now.window_changes, need_.wish);
  needs_longer_window_ = !fits && (needs_longer_window_ || has_just_opened);
  if (!fits) enter(Stage::waiting, Obstacle{Cause::window, window_fit_.why_not(), needs_longer_window_});
  return fits;
}

std::optional<Obstacle> Life::why_not_queue(const Now& now) const {
  const bool queues = needs_slot(options_.strategy, now.cluster);
  const auto obstacle = may_go_down(now, {.required = queues});
  return obstacle && queues && is_enforced_by_queue(obstacle->cause) ? std::nullopt : obstacle;
}

void Life::consider(const Now& now, Effects& out) {
  if (options_.strategy == Strategy::off || !need_.needed) {
    failed_attempts_ = 0;
    if (!need_.problem.empty()) return enter(Stage::idle, Obstacle{Cause::need, need_.problem, true});
    return enter(Stage::idle, need_.needed ? "a reboot is needed: " + need_.reason : "");
  }
  if (was_in_vain()) return enter(Stage::waiting, in_vain(need_.reason));
  if (not_before_ && now.time < *not_before_) {
    enter(Stage::waiting, queue_failure_.cause == Cause::none ? failure_ : queue_failure_);
    wake_at_ = *not_before_;
    return;
  }
  // A closed window is left to is_window_right(), which counts the windows that pass.
  if (auto obstacle = why_not_queue(now); obstacle && (now.window_open || !now.windows_meet || obstacle->cause != Cause::window)) {
    enter(Stage::waiting, std::move(*obstacle));
    return wake_at_window(now);
  }
  if (!is_window_right(now)) return wake_at_window(now);
  if (!needs_slot(options_.strategy, now.cluster)) {
    enter(Stage::admitting, need_.reason);
    out.emplace_back(todo::Look{});
    return;
  }
  enter(Stage::queueing, need_.reason);
  wake_at_window(now);
  out.emplace_back(todo::Queue{need_.reason, need_.priority});
}

std::optional<Obstacle> Life::why_not(const happened::Looked& looked, const Now& now) const {
  const OwnSlot slot{needs_slot(options_.strategy, now.cluster), looked.token, looked.members};
  if (options_.strategy == Strategy::off) return Obstacle{Cause::none, "the strategy is off"};
  if (slot.required && looked.token.is_zero()) return Obstacle{Cause::none, "the slot was revoked"};
  if (looked.moved) return Obstacle{Cause::none, "the slot was acquired under this machine's previous group or id"};
  if (!looked.need.needed) return Obstacle{Cause::none, need_.problem.empty() ? "a reboot is no longer needed" : need_.problem};
  if (was_in_vain()) return in_vain(need_.reason);
  if (auto obstacle = may_go_down(now, slot)) return obstacle;
  if (!drained_ && !window_fit_.allows(now.wall, now.window_changes, looked.need.wish))
    return Obstacle{Cause::window, window_fit_.why_not()};
  return std::nullopt;
}

void Life::check_health(const Now&, Effects& out) {
  healthy_since_.reset();
  journal_.repeats = 0;
  enter_for_good(Stage::checking, out, "after the boot");
  out.emplace_back(todo::CheckHealth{});
}

void Life::on(const happened::Health& health, const Now& now, Effects& out) {
  if (stage_ != Stage::checking && stage_ != Stage::verifying) {
    if (stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing) healthy_ = health.ok;
    return;
  }
  if (mutants::release_unhealthy) healthy_since_ = now.time - options_.health_hold;
  if (!health.ok && !mutants::release_unhealthy) {
    const bool is_under_traffic = stage_ == Stage::verifying && health.cause == Cause::health && health.is_certain;
    // A service that has passed under traffic is not just slow to start.
    if (is_under_traffic && has_passed_) needs_operator_ = true;
    healthy_since_.reset();
    stall(health.cause, "unhealthy: " + health.detail, now);
    if (health.cause != Cause::connection && reboot_again(now, out)) return;
    return wake_in(options_.health_pause, now);
  }
  // The hold runs twice, because many faults show only under traffic.
  const Duration hold = mutants::short_hold_under_traffic && stage_ == Stage::verifying ? options_.health_pause : options_.health_hold;
  has_passed_ = true;
  if (!healthy_since_) healthy_since_ = now.time;
  const Duration held = now.time - *healthy_since_;
  if (held < hold) {
    if (!needs_operator_) cause_ = Cause::none;
    detail_ = "healthy for " + std::to_string(std::chrono::duration_cast<seconds>(held).count()) + " s";
    return wake_in(std::min(options_.health_pause, hold - held), now);
  }
  healthy_ = true;
  // A slot that was taken for a second reboot goes back unused if the machine recovers first.
  const bool is_unused = !slot_.is_zero() && journal_.boot == boot_ && !has_used_slot();
  if (stage_ == Stage::verifying) return release(is_unused ? Stage::returning : Stage::releasing, "health checks passed", out);
  enter_for_good(Stage::restoring, out, "health checks passed");
  out.emplace_back(todo::PostHooks{});
}

void Life::on(const happened::Released&, const Now& now, Effects& out) {
  if (stage_ != Stage::releasing && stage_ != Stage::returning) return;
  if (stage_ == Stage::releasing && !journal_.wish.is_zero() && journal_.boot != boot_) {
    out.emplace_back(todo::Fulfil{journal_.wish});
    if (need_.wish == journal_.wish) need_ = {};
  }
  if (stage_ == Stage::releasing) {  // check again whether the reboot removed the need
    need_ = {};
    rebooted_for_ = journal_.reason;
    out.emplace_back(todo::Notify{"return", release_detail_});
  }
  if (failed_) not_before_ = now.time + options_.failure_pause;
  failed_ = false;
  be_idle(now, out);
}

void Life::on(const happened::ReleaseFailed& failed, const Now& now, Effects& out) {
  if (stage_ != Stage::releasing && stage_ != Stage::returning) return;
  // A daemon that has restarted may learn only now that its slot is from an earlier boot.
  if (stage_ == Stage::returning && has_used_slot()) return end_attempt(now, out);
  stall(Cause::connection, "cannot release the slot: " + failed.detail, now);
  wake_in(options_.retry_pause, now);
}

}  // namespace conclave::locksmith
