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
  window_closes_.reset();
  if (is_preparing() && now.window_open && now.window_changes != 0)
    window_closes_ = now.time + milliseconds(std::max<WallMillis>(1, now.window_changes - now.wall));
  if (needs_person() && !needed_operator && std::ranges::none_of(out, reports_failure))
    out.emplace_back(todo::Notify{"failure", status(now).detail});
  check_invariants();
  return out;
}

std::optional<Instant> Life::wake_at() const {
  return wake_at_ && window_closes_ ? std::min(wake_at_, window_closes_) : wake_at_ ? wake_at_ : window_closes_;
}

void Life::check_invariants() const {
  // A machine at rest holds nothing, and a crash leaves it nothing to undo.
  if (is_at_rest()) CONCLAVE_ASSERT(!attempt_.drained && attempt_.asked == 0 && slot_.token.is_zero() && journal_.stage == Stage::idle);
  // Every later stage is on the disk, or follows one that is.
  if (!is_at_rest() && stage() != Stage::admitting) CONCLAVE_ASSERT(journal_.stage != Stage::idle);
  if (stage() >= Stage::draining && stage() <= Stage::rebooting) CONCLAVE_ASSERT(attempt_.drained && !has_rebooted());
  if (stage() == Stage::acting) CONCLAVE_ASSERT(attempt_.drained && has_acted());
}

Obstacle Life::status(const Now& now) const {
  if (!now.restore.empty()) return {Cause::restore, now.restore, true};
  Obstacle current = obstacle_;
  if (stage() == Stage::queueing) {
    const auto obstacle = may_go_down(now);
    current = obstacle && is_enforced_by_queue(obstacle->cause) ? *obstacle : Obstacle{Cause::queue, obstacle_.detail};
  }
  if (!keeps_failing() || obstacle_.needs_operator) return current;
  std::string detail = std::to_string(backoff_.failed_attempts) + " attempts have failed; " + backoff_.failure.detail;
  if (current.cause != Cause::none && current.cause != Cause::queue && current.detail != backoff_.failure.detail)
    detail += "; the next one waits: " + current.detail;
  return {backoff_.failure.cause, std::move(detail), true};
}

/// A request that was accepted may be carried out at any later time, as with `at` or a slow management controller. An operator can
/// overrule that by evicting the machine. A restart of the daemon that removed the need was a soft reboot, which keeps the boot id.
bool Life::may_still_reboot() const {
  return attempt_.asked > 0 && !slot_.token.is_zero() && options_.strategy != Strategy::off && !(attempt_.restarted && !need_.needed);
}

bool Life::is_readmitting() const {
  const auto* const current = stages::part_of<const stages::Rebootable>(state_);
  return current != nullptr && current->is_readmitting;
}

bool Life::is_looking() const {
  return is_readmitting() || stage() == Stage::admitting || stage() == Stage::confirming || (stage() == Stage::rebooting && !wake_at_);
}

bool Life::is_healthy() const { return healthy_ && stage() != Stage::checking && stage() != Stage::verifying; }

void Life::enter(stages::Any next, std::string detail) { enter(std::move(next), Obstacle{Cause::none, std::move(detail)}); }

void Life::enter(stages::Any next, Obstacle obstacle) {
  state_ = std::move(next);
  obstacle_ = std::move(obstacle);
  wake_at_.reset();
}

void Life::enter_for_good(stages::Any next, Effects& out, std::string detail) {
  enter(std::move(next), std::move(detail));
  journal_.stage = stage();
  journal_.token = slot_.token;
  out.emplace_back(todo::Save{journal_});
}

void Life::be_idle(const Now& now, Effects& out) {
  if (std::exchange(slot_.is_requeued, false)) out.emplace_back(todo::LeaveQueue{});
  const Journal before = std::exchange(journal_, Journal{});
  journal_.reason = last_reboot_.journal_reason();
  slot_ = {};
  attempt_.drained = attempt_.follows_action = false;
  attempt_.action.reset();
  attempt_.asked = 0;
  enter(stages::Idle{});
  if (journal_ != before) out.emplace_back(todo::Save{journal_});
  consider(now, out);
}

void Life::on(const happened::Began& began, const Now& now, Effects& out) {
  boot_ = began.boot;
  if (began.journal && !mutants::forget_journal) journal_ = *began.journal;
  slot_.token = journal_.token;
  slot_.used = journal_.acted;
  if (journal_.stage == Stage::idle) last_reboot_ = LastReboot(journal_.reason);
  switch (journal_.stage) {
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::admitting: return be_idle(now, out);
    case Stage::draining:
    case Stage::warning:
    case Stage::confirming:
      attempt_.drained = true;
      if (has_rebooted()) return check_health(now, out);
      enter(stages::Admitting{}, "interrupted by a daemon restart");
      out.emplace_back(todo::Look{});
      return;
    case Stage::rebooting:
      attempt_.drained = true;
      if (has_rebooted()) return check_health(now, out);
      // Perhaps the machine is about to go down: neither is the slot given back nor the reboot asked for twice.
      enter(stages::Rebooting{}, "a reboot was requested");
      attempt_.asked = 1 + journal_.repeats;
      attempt_.restarted = true;
      return wake_in(options_.reboot_patience, now);
    case Stage::undoing:
    case Stage::returning:
      attempt_.drained = true;
      if (has_rebooted()) return check_health(now, out);
      return undo(out, "interrupted by a daemon restart");
    case Stage::acting:
      attempt_.drained = true;
      enter(stages::Acting{}, "interrupted by a daemon restart");
      out.emplace_back(todo::Act{});
      return;
    case Stage::checking:
    case Stage::restoring:
    case Stage::verifying:
    case Stage::releasing: attempt_.drained = true; return check_health(now, out);
  }
}

void Life::on(const happened::SlotSeen& seen, const Now& now, Effects& out) {
  slot_.used = seen.boot == boot_ && seen.token != journal_.acted ? Revision{} : seen.token;
  if (!is_at_rest()) {
    slot_.is_requeued = false;
    if (slot_.token.is_zero() && stage() != Stage::admitting) slot_.token = seen.token;
    return;
  }
  if (seen.boot == boot_ && !seen.from_daemon) return;
  const bool was_queueing = stage() == Stage::queueing;
  if (was_queueing) out.emplace_back(todo::LeaveQueue{});
  slot_.token = seen.token;
  if (seen.boot != boot_) {
    journal_.boot = seen.boot;
    journal_.reason = seen.reason;
    return check_health(now, out);
  }
  enter(stages::Admitting{}, need_.reason);
  out.emplace_back(todo::Look{});
}

void Life::on(const happened::SlotGone&, const Now& now, Effects& out) {
  slot_.token = {};
  switch (stage()) {
    case Stage::admitting:
      if (!needs_slot(options_.strategy, now.cluster)) return;
      if (!attempt_.drained) return be_idle(now, out);
      return undo(out, "the slot was revoked");
    case Stage::confirming:
      if (!needs_slot(options_.strategy, now.cluster)) return;
      return undo(out, now.hold.empty() ? "the slot was revoked" : now.hold);
    case Stage::returning: return be_idle(now, out);
    case Stage::draining:  // review_drain() stops these two
    case Stage::warning:
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::rebooting:  // too late
    case Stage::acting:
    case Stage::checking:
    case Stage::restoring:
    case Stage::verifying:
    case Stage::releasing:
    case Stage::undoing: return;
  }
}

void Life::defer(Obstacle why, const Now& now) {
  backoff_.queue_failure = std::move(why);
  backoff_.not_before = now.time + options_.retry_pause;
}

/// The slot stays, and nothing is asked for or undone: an inhibitor may hold a shutdown up for long.
void Life::await_shutdown(const Now& now, Effects& out) {
  const std::string why = "a shutdown is in progress";
  if (stage() == Stage::admitting) {
    obstacle_.detail = why;  // if it is called off, the machine is drained before it reboots
  } else if (journal_.stage == Stage::rebooting) {
    enter(stages::Rebooting{}, why);
  } else {
    journal_.boot = boot_;
    enter_for_good(stages::Rebooting{}, out, why);
  }
  wake_in(options_.reboot_patience, now);
}

void Life::on(const happened::Looked& looked, const Now& now, Effects& out) {
  if (!is_looking()) return;
  if (is_readmitting()) return readmit(looked, now, out);
  const bool was_cancelled = std::exchange(attempt_.saw_shutdown, looked.goes_down) && !looked.goes_down;
  if (looked.goes_down) return await_shutdown(now, out);
  if (was_cancelled) attempt_.asked = 0;
  if (auto why = take_in(looked, now)) return call_off(std::move(*why), now, out);
  if (!looked.suspect.empty()) {  // that ends soon, with a freeze or without a trace, so the drain can stay
    obstacle_.cause = Cause::queue;
    obstacle_.detail = looked.suspect;
    return wake_in(options_.retry_pause, now);
  }
  if (!looked.missing_report.empty()) return look_again({Cause::queue, looked.missing_report}, now, out);
  if (attempt_.asked >= options_.requests_max) {
    if (need_.wish.is_zero() || need_.wish == journal_.wish)
      return hold({Cause::reboot,
                   "the reboot was requested " + std::to_string(attempt_.asked) +
                       " times, but the boot id has not changed; reboot the machine, or retry with `locksmithctl need-reboot`",
                   true},
                  now);
    attempt_.asked = 1;
  }
  if (stage() == Stage::admitting) return begin_drain(now, out);
  if (need_.action) return act(*need_.action, out);
  note_need();
  request_reboot(now, out);
}

void Life::note_need() {
  journal_.boot = boot_;
  journal_.wish = need_.wish;
  if (!need_.action) journal_.reason = last_reboot_.followed_by(need_).journal_reason();
}

void Life::begin_drain(const Now& now, Effects& out) {
  // The journal is about to forget the reboot that has served this request.
  if (need_.action && has_rebooted() && !journal_.wish.is_zero()) out.emplace_back(todo::Fulfil{journal_.wish});
  note_need();
  attempt_.action = need_.action;
  window_fit_.begin(now.wall, now.window_changes);
  attempt_.drained = true;
  attempt_.refusals = attempt_.asked = 0;
  enter_for_good(stages::Draining{}, out, need_.reason);
  out.emplace_back(todo::Notify{"drain", need_.reason});
  out.emplace_back(todo::PreHooks{});
}

void Life::request_reboot(const Now& now, Effects& out) {
  CONCLAVE_ASSERT(attempt_.drained);
  journal_.repeats = attempt_.asked;
  enter_for_good(stages::Rebooting{}, out, need_.reason);
  if (attempt_.asked > 0) {
    obstacle_.cause = Cause::reboot;
    obstacle_.detail = "reboot requested " + std::to_string(attempt_.asked) + (attempt_.asked == 1 ? " time" : " times") +
                       ", but the machine is still up";
  }
  ++attempt_.asked;
  attempt_.restarted = false;
  wake_in(options_.reboot_patience, now);
  out.emplace_back(todo::Notify{"reboot", obstacle_.detail});
  out.emplace_back(todo::Reboot{});
}

void Life::call_off(Obstacle why, const Now& now, Effects& out) {
  if (may_still_reboot()) {
    why.detail += "; the reboot that was requested may still happen, so the machine keeps its slot; if you have cancelled it, run "
                  "`locksmithctl evict`";
    return hold({Cause::reboot, std::move(why.detail), true}, now);
  }
  if (stage() == Stage::confirming && may_be_due_to_drain(why.cause)) return retry_or_fail(std::move(why), now, out);
  if (attempt_.drained) return cancel_drain(std::move(why), now, out);
  if (slot_.token.is_zero()) {
    enter(stages::Idle{}, std::move(why.detail));
    return consider(now, out);
  }
  journal_.boot = boot_;
  release(Stage::returning, std::move(why.detail), out);
}

void Life::retry_or_fail(Obstacle why, const Now& now, Effects& out) {
  if (++attempt_.refusals >= options_.refusals_max) {
    if (!may_still_reboot()) return fail_try(out, std::move(why));
    attempt_.asked = options_.requests_max;
    return hold({why.cause, std::move(why.detail), true}, now);
  }
  why.needs_operator = false;
  enter(stages::Confirming{}, std::move(why));
  wake_in(options_.retry_pause, now);
}

void Life::hold(Obstacle why, const Now& now) {
  enter(stages::Rebooting{.is_holding = true}, std::move(why));
  wake_in(options_.reboot_patience, now);
}

void Life::on(const happened::LookFailed& failed, const Now& now, Effects& out) {
  if (!is_looking()) return;
  if (is_readmitting()) return refuse_readmission(failed.detail, now);
  look_again({Cause::connection, failed.detail}, now, out);
}

void Life::look_again(const Obstacle& why, const Now& now, Effects& out) {
  if (is_preparing() && ++attempt_.refusals >= options_.refusals_max) {
    defer(why, now);
    return undo(out, why.detail);
  }
  obstacle_.cause = why.cause;
  obstacle_.detail = why.detail;
  wake_in(options_.retry_pause, now);
}

void Life::undo(Effects& out, std::string why) {
  journal_.boot = boot_;
  // The slot is still released as used, but that must not count as a reboot for this need.
  if (has_acted() && !attempt_.action) journal_.reason = last_reboot_.journal_reason();
  attempt_.follows_action = false;
  enter_for_good(stages::Undoing{{why}, {}}, out, why);
  out.emplace_back(todo::Notify{attempt_.failed ? "failure" : "cancel", obstacle_.detail});
  out.emplace_back(todo::PostHooks{});
}

void Life::fail_try(Effects& out, Obstacle why) {
  attempt_.failed = true;
  ++backoff_.failed_attempts;
  backoff_.failure = {why.cause, why.detail};
  backoff_.queue_failure = {};
  undo(out, std::move(why.detail));
}

void Life::end_attempt(const Now& now, Effects& out) {
  if (!slot_.token.is_zero() && !has_used_slot()) return release(Stage::returning, part<stages::Explained>().why, out);
  if (std::exchange(attempt_.failed, false)) backoff_.not_before = now.time + options_.failure_pause;
  if (slot_.token.is_zero()) return be_idle(now, out);
  check_health(now, out);  // the reboot before this attempt has still to prove itself
}

void Life::on(const happened::HooksDone& done, const Now& now, Effects& out) {
  switch (stage()) {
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
      if (stage() == Stage::undoing) return end_attempt(now, out);
      enter(stages::Verifying{}, "after the post-reboot hooks");
      out.emplace_back(todo::CheckHealth{true});
      return;
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::admitting:
    case Stage::warning:
    case Stage::confirming:
    case Stage::rebooting:
    case Stage::acting:
    case Stage::checking:
    case Stage::verifying:
    case Stage::releasing:
    case Stage::returning: return;
  }
}

void Life::on(const happened::UsersWarned& warned, const Now& now, Effects& out) {
  if (stage() != Stage::warning) return;
  if (warned.anybody && options_.warn_time > Duration::zero()) {
    obstacle_.detail = "users are logged in";
    return wake_in(options_.warn_time, now);
  }
  enter(stages::Confirming{}, need_.reason);
  out.emplace_back(todo::Look{});
}

void Life::on(const happened::RebootFailed& failed, const Now& now, Effects& out) {
  if (stage() != Stage::rebooting || attempt_.asked == 0) return;
  if (!failed.certain) {  // as if it had been accepted, but people are told
    obstacle_.detail = "the outcome of the reboot request is unknown: " + failed.detail;
    return;
  }
  // The machine is not about to go down. What refuses may change its mind in a moment; others do not wait for it for long.
  --attempt_.asked;
  retry_or_fail({Cause::reboot, "the reboot failed: " + failed.detail}, now, out);
}

void Life::on(const happened::Woken&, const Now& now, Effects& out) {
  const bool is_holding = stage() == Stage::rebooting && part<stages::Rebooting>().is_holding;
  // The window or the group may have changed, which matters only to a machine that waits for that.
  if (!is_at_rest() && (!wake_at_ || (now.time < *wake_at_ && !is_holding))) return;
  switch (stage()) {
    case Stage::idle:
    case Stage::waiting: return consider(now, out);
    case Stage::queueing:
      if (!why_not_queue(now)) return wake_at_window(now);
      out.emplace_back(todo::LeaveQueue{});
      return consider(now, out);
    case Stage::warning:
      enter(stages::Confirming{}, need_.reason);
      out.emplace_back(todo::Look{});
      return;
    case Stage::rebooting:  // it did not come; until more is known the machine may go down yet
    case Stage::admitting:
    case Stage::confirming: out.emplace_back(todo::Look{}); return wake_at_.reset();
    case Stage::checking:
    case Stage::verifying: out.emplace_back(todo::CheckHealth{stage() == Stage::verifying}); return wake_at_.reset();
    case Stage::restoring:
    case Stage::undoing: out.emplace_back(todo::PostHooks{}); return wake_at_.reset();
    case Stage::releasing:
      out.emplace_back(todo::Release{Deed::released, slot_.token, part<stages::Explained>().why});
      return wake_at_.reset();
    case Stage::returning:
      out.emplace_back(todo::Release{Deed::returned, slot_.token, part<stages::Explained>().why});
      return wake_at_.reset();
    case Stage::draining:
    case Stage::acting: return;
  }
}

std::optional<Obstacle> Life::take_in(const happened::Looked& looked, const Now& now) {
  need_ = looked.need;
  slot_.token = looked.token;
  slot_.has_moved = looked.moved;
  slot_.members = looked.members;
  slot_.is_borrowed = looked.is_borrowed;
  if (auto why = why_not(now)) return why;
  if (attempt_.drained) return std::nullopt;
  if (looked.is_untried) return Obstacle{Cause::trial, "another update has arrived, which needs a trial"};
  if (!window_fit_.allows(now.wall, now.window_changes, need_.wish)) return Obstacle{Cause::window, window_fit_.why_not()};
  return std::nullopt;
}

std::optional<Obstacle> Life::why_not(const Now& now) const {
  const OwnSlot slot{needs_slot(options_.strategy, now.cluster), slot_.token, slot_.members, slot_.is_borrowed};
  const bool has_task = stage() >= Stage::draining && stage() <= Stage::rebooting;
  if (options_.strategy == Strategy::off) return Obstacle{Cause::none, "the strategy is off"};
  if (slot.required && slot_.token.is_zero()) return Obstacle{Cause::none, now.hold.empty() ? "the slot was revoked" : now.hold};
  if (slot_.has_moved) return Obstacle{Cause::none, "the slot was acquired under this machine's previous group or id"};
  if (has_task && attempt_.action && attempt_.action != need_.action)
    return Obstacle{Cause::none, title_of(*attempt_.action) + " is no longer needed"};
  if (!need_.needed || (has_task && !attempt_.action && need_.action))
    return Obstacle{Cause::none, need_.problem.empty() ? "a reboot is no longer needed" : need_.problem};
  if (auto obstacle = in_vain()) return obstacle;
  return may_go_down(now, slot);
}

}  // namespace conclave::locksmith
