#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/life.hpp"
#include "mutants.hpp"

/// How a drain ends: by itself, or early because no reboot can follow it.
namespace conclave::locksmith {

bool Life::is_preparing() const {
  const bool is_before_reboot =
      stage_ == Stage::admitting || stage_ == Stage::draining || stage_ == Stage::warning || stage_ == Stage::confirming;
  return is_before_reboot && drained_ && asked_ == 0 && !saw_shutdown_;
}

void Life::review_drain(const Now& now, Effects& out) {
  if (!is_preparing() || is_stopping_drain_ || mutants::finish_hopeless_drain) return;
  // A check that is under way decides by itself, with fresher facts. After a restart of the daemon nothing is known before it.
  if (stage_ == Stage::admitting || (stage_ == Stage::confirming && !wake_at_)) return;
  std::string why;
  if (auto obstacle = interrupts_drain(now)) {
    why = std::move(obstacle->detail);
  } else if (slot_.is_zero() && needs_slot(options_.strategy, now.cluster)) {
    why = "the slot was revoked";
  } else if (!need_.needed && need_.problem.empty()) {
    why = "a reboot is no longer needed";
  } else {
    return;
  }
  if (stage_ != Stage::draining) return undo(out, std::move(why));
  // The steps must have ended before they are undone.
  is_stopping_drain_ = true;
  detail_ = std::move(why);
  out.emplace_back(todo::StopDrain{});
}

void Life::end_drain(const happened::HooksDone& done, const Now& now, Effects& out) {
  CONCLAVE_ASSERT(stage_ == Stage::draining);
  if (is_stopping_drain_) return undo(out, detail_);
  if (done.service_objects) {
    defer({Cause::service, done.detail}, now);
    return undo(out, done.detail);
  }
  if (!done.ok) return fail_try(out, {Cause::drain, "pre-reboot hooks failed: " + done.detail});
  enter(Stage::warning, need_.reason);
  out.emplace_back(todo::WarnUsers{});
}

}  // namespace conclave::locksmith
