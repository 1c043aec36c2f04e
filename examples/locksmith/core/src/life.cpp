#include "conclave/locksmith_core/life.hpp"

#include <utility>
#include <algorithm>
#include <string>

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

std::vector<Effect> Life::step(const Event& event, const Now& now) {
  Effects out;
  std::visit([&](const auto& what) { on(what, now, out); }, event);
  return out;
}

bool Life::is_looking() const {
  return stage_ == Stage::admitting || stage_ == Stage::confirming || (stage_ == Stage::rebooting && !wake_at_);
}

bool Life::is_healthy() const { return healthy_ && stage_ != Stage::checking; }

void Life::enter(Stage stage, std::string detail) {
  stage_ = stage;
  detail_ = std::move(detail);
  wake_at_.reset();
}

void Life::enter_for_good(Stage stage, Effects& out, std::string detail) {
  enter(stage, std::move(detail));
  journal_.stage = stage;
  journal_.token = slot_;
  out.emplace_back(todo::Save{journal_});
}

void Life::be_idle(const Now& now, Effects& out) {
  const Journal before = std::exchange(journal_, Journal{});
  journal_.reason = rebooted_for_;
  slot_ = {};
  drained_ = false;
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
      return wake_in(options_.reboot_patience, now);
    case Stage::undoing:
    case Stage::returning:
      drained_ = true;
      if (has_rebooted()) return check_health(now, out);
      return undo(out, "interrupted by a daemon restart");
    case Stage::checking:
    case Stage::restoring:
    case Stage::releasing: drained_ = true; return check_health(now, out);
  }
}

void Life::on(const happened::NeedKnown& known, const Now& now, Effects& out) {
  const Need before = std::exchange(need_, known.need);
  if (stage_ != Stage::idle && stage_ != Stage::waiting && stage_ != Stage::queueing) return;  // it is looked at where it matters
  if (!rebooted_for_.empty() && (!need_.needed || need_.reason != rebooted_for_)) {
    rebooted_for_.clear();
    journal_.reason.clear();
    out.emplace_back(todo::Save{journal_});
  }
  if (stage_ != Stage::queueing) return consider(now, out);
  if (!need_.needed || need_.priority != before.priority) out.emplace_back(todo::LeaveQueue{});
  if (!need_.needed) return be_idle(now, out);
  if (need_.priority != before.priority) consider(now, out);
}

void Life::on(const happened::SlotSeen& seen, const Now& now, Effects& out) {
  const bool at_rest = stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing;
  if (!at_rest) {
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
      if (options_.strategy == Strategy::reboot) return;
      if (!drained_) return be_idle(now, out);
      return undo(out, "the slot was revoked");
    case Stage::warning:
    case Stage::confirming:
      if (options_.strategy == Strategy::reboot) return;
      return undo(out, "the slot was revoked");
    case Stage::draining:  // hooks that run come to their end before others undo them
      detail_ = "the slot was revoked";
      return;
    case Stage::returning: return be_idle(now, out);
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::rebooting:  // too late
    case Stage::checking:
    case Stage::restoring:
    case Stage::releasing:
    case Stage::undoing: return;
  }
}

void Life::on(const happened::QueueFailed& failed, const Now& now, Effects&) {
  if (stage_ != Stage::queueing) return;
  enter(Stage::waiting, failed.detail);
  not_before_ = now.time + options_.retry_pause;
  wake_at_ = not_before_;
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
  if (looked.goes_down) return await_shutdown(now, out);
  need_ = looked.need;
  slot_ = looked.token;
  if (const std::string why = why_not(looked, now); !why.empty()) {
    if (drained_ && !now.window_open) window_fit_.call_off(now.wall, journal_.wish);
    if (drained_) return undo(out, why);
    if (slot_.is_zero()) {
      enter(Stage::idle, why);
      return consider(now, out);
    }
    journal_.boot = boot_;
    enter_for_good(Stage::returning, out, why);
    out.emplace_back(todo::Release{Deed::returned, slot_});
    return;
  }
  journal_.boot = boot_;
  journal_.wish = need_.wish;
  journal_.reason = need_.reason;
  if (stage_ == Stage::admitting) {
    window_fit_.begin(now.wall, now.window_changes);
    drained_ = true;
    refusals_ = asked_ = 0;
    enter_for_good(Stage::draining, out, need_.reason);
    out.emplace_back(todo::PreHooks{});
    return;
  }
  enter_for_good(Stage::rebooting, out,
                 asked_ == 0 ? need_.reason
                             : "reboot requested " + std::to_string(asked_) + (asked_ == 1 ? " time" : " times") +
                                   ", but the machine is still up");
  ++asked_;
  wake_in(options_.reboot_patience, now);
  out.emplace_back(todo::Reboot{});
}

void Life::on(const happened::LookFailed& failed, const Now& now, Effects&) {
  if (!is_looking()) return;
  detail_ = failed.detail;
  wake_in(options_.retry_pause, now);
}

void Life::undo(Effects& out, std::string why) {
  journal_.boot = boot_;
  enter_for_good(Stage::undoing, out, std::move(why));
  out.emplace_back(todo::PostHooks{});
}

void Life::fail_try(Effects& out, std::string why) {
  failed_ = true;
  failure_ = why;
  undo(out, std::move(why));
}

void Life::on(const happened::HooksDone& done, const Now& now, Effects& out) {
  switch (stage_) {
    case Stage::draining:
      if (!done.ok) {
        return fail_try(out, "pre-reboot hooks failed: " + done.detail);
      }
      if (slot_.is_zero() && options_.strategy == Strategy::lock) return undo(out, "the slot was revoked");
      enter(Stage::warning, need_.reason);
      out.emplace_back(todo::WarnUsers{});
      return;
    case Stage::restoring:
    case Stage::undoing:
      if (!done.ok) {
        detail_ = "post-reboot hooks failed: " + done.detail;
        healthy_ = false;
        return wake_in(options_.retry_pause, now);
      }
      healthy_ = true;
      if (stage_ == Stage::undoing && slot_.is_zero()) {
        if (failed_) not_before_ = now.time + options_.failure_pause;
        failed_ = false;
        return be_idle(now, out);
      }
      if (stage_ == Stage::undoing) {
        enter_for_good(Stage::returning, out, detail_);
        out.emplace_back(todo::Release{Deed::returned, slot_});
        return;
      }
      enter_for_good(Stage::releasing, out, "health checks passed");
      out.emplace_back(todo::Release{Deed::released, slot_});
      return;
    case Stage::idle:
    case Stage::waiting:
    case Stage::queueing:
    case Stage::admitting:
    case Stage::warning:
    case Stage::confirming:
    case Stage::rebooting:
    case Stage::checking:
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
  if (stage_ != Stage::rebooting) return;
  if (!failed.certain) {  // as if it had been accepted, but people are told
    detail_ = "the outcome of the reboot request is unknown: " + failed.detail;
    return;
  }
  // The machine is not about to go down. What refuses may change its mind in a moment; others do not wait for it for long.
  --asked_;
  if (++refusals_ >= options_.refusals_max) return fail_try(out, "the reboot failed: " + failed.detail);
  enter(Stage::confirming, "the reboot failed: " + failed.detail);
  wake_in(options_.retry_pause, now);
}

void Life::on(const happened::Woken&, const Now& now, Effects& out) {
  const bool at_rest = stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing;
  if (!at_rest && (!wake_at_ || now.time < *wake_at_)) return;  // the window may have changed, which matters only at rest
  switch (stage_) {
    case Stage::idle:
    case Stage::waiting: return consider(now, out);
    case Stage::queueing:
      if (now.window_open && now.hindrance.empty()) return wake_at_window(now);
      out.emplace_back(todo::LeaveQueue{});
      return consider(now, out);
    case Stage::warning:
      enter(Stage::confirming, need_.reason);
      out.emplace_back(todo::Look{});
      return;
    case Stage::rebooting:  // it did not come; until more is known the machine may go down yet
    case Stage::admitting:
    case Stage::confirming: out.emplace_back(todo::Look{}); return wake_at_.reset();
    case Stage::checking: out.emplace_back(todo::CheckHealth{}); return wake_at_.reset();
    case Stage::restoring:
    case Stage::undoing: out.emplace_back(todo::PostHooks{}); return wake_at_.reset();
    case Stage::releasing: out.emplace_back(todo::Release{Deed::released, slot_}); return wake_at_.reset();
    case Stage::returning: out.emplace_back(todo::Release{Deed::returned, slot_}); return wake_at_.reset();
    case Stage::draining: return;
  }
}

namespace {
/// The wall clock can jump, so the window is checked at least this often, however far away it is.
constexpr Duration window_look_max = std::chrono::minutes(1);
constexpr const char* window_closed = "the reboot window is closed";

std::string in_vain(const std::string& reason) {
  return reason + ", even after a reboot; remove the cause, or retry with `locksmithctl need-reboot`";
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
    enter(Stage::waiting, needs_longer_window_ ? window_fit_.why_not() : window_closed);
    return false;
  }
  const bool has_just_opened = std::exchange(was_closed_, false);
  if (has_just_opened) window_fit_.open();
  const bool fits = window_fit_.allows(now.wall, now.window_changes, need_.wish);
  needs_longer_window_ = !fits && (needs_longer_window_ || has_just_opened);
  if (!fits) enter(Stage::waiting, window_fit_.why_not());
  return fits;
}

void Life::consider(const Now& now, Effects& out) {
  if (options_.strategy == Strategy::off || !need_.needed)
    return enter(Stage::idle, need_.needed ? "a reboot is needed: " + need_.reason : "");
  if (was_in_vain()) return enter(Stage::waiting, in_vain(need_.reason));
  if (not_before_ && now.time < *not_before_) {
    enter(Stage::waiting, detail_.empty() ? failure_ : detail_);
    wake_at_ = *not_before_;
    return;
  }
  if (!now.hindrance.empty()) return enter(Stage::waiting, now.hindrance);
  if (!is_window_right(now)) return wake_at_window(now);
  if (options_.strategy == Strategy::reboot) {
    enter(Stage::admitting, need_.reason);
    out.emplace_back(todo::Look{});
    return;
  }
  enter(Stage::queueing, need_.reason);
  wake_at_window(now);
  out.emplace_back(todo::Queue{need_.reason, need_.priority});
}

std::string Life::why_not(const happened::Looked& looked, const Now& now) const {
  if (options_.strategy == Strategy::off) return "the strategy is off";
  if (options_.strategy == Strategy::lock && looked.token.is_zero()) return "the slot was revoked";
  if (looked.moved) return "the slot was acquired under this machine's previous group or id";
  if (!looked.need.needed) return "a reboot is no longer needed";
  if (was_in_vain()) return in_vain(need_.reason);
  if (!now.hindrance.empty()) return now.hindrance;
  if (!now.window_open && !mutants::trust_old_window) return window_closed;
  if (!drained_ && !window_fit_.allows(now.wall, now.window_changes, looked.need.wish)) return window_fit_.why_not();
  if (looked.paused && options_.strategy == Strategy::lock) return "the group is paused";
  return {};
}

void Life::check_health(const Now&, Effects& out) {
  healthy_since_.reset();
  enter_for_good(Stage::checking, out, "after the boot");
  out.emplace_back(todo::CheckHealth{});
}

void Life::on(const happened::Health& health, const Now& now, Effects& out) {
  if (stage_ != Stage::checking) {
    if (stage_ == Stage::idle || stage_ == Stage::waiting || stage_ == Stage::queueing) healthy_ = health.ok;
    return;
  }
  if (mutants::release_unhealthy) healthy_since_ = now.time - options_.health_hold;
  if (!health.ok && !mutants::release_unhealthy) {
    healthy_since_.reset();
    detail_ = "unhealthy: " + health.detail;
    return wake_in(options_.health_pause, now);
  }
  if (!healthy_since_) healthy_since_ = now.time;
  const Duration held = now.time - *healthy_since_;
  if (held < options_.health_hold) {
    detail_ = "healthy for " + std::to_string(std::chrono::duration_cast<seconds>(held).count()) + " s";
    return wake_in(std::min(options_.health_pause, options_.health_hold - held), now);
  }
  healthy_ = true;
  enter_for_good(Stage::restoring, out, "health checks passed");
  out.emplace_back(todo::PostHooks{});
}

void Life::on(const happened::Released&, const Now& now, Effects& out) {
  if (stage_ != Stage::releasing && stage_ != Stage::returning) return;
  if (stage_ == Stage::releasing && !journal_.wish.is_zero()) {
    out.emplace_back(todo::Fulfil{journal_.wish});
    if (need_.wish == journal_.wish) need_ = {};
  }
  if (stage_ == Stage::releasing) {  // check again whether the reboot removed the need
    need_ = {};
    rebooted_for_ = journal_.reason;
  }
  if (failed_) not_before_ = now.time + options_.failure_pause;
  failed_ = false;
  be_idle(now, out);
}

void Life::on(const happened::ReleaseFailed& failed, const Now& now, Effects&) {
  if (stage_ != Stage::releasing && stage_ != Stage::returning) return;
  detail_ = "cannot release the slot: " + failed.detail;
  wake_in(options_.retry_pause, now);
}

}  // namespace conclave::locksmith
