#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/life.hpp"
#include "mutants.hpp"

/// How a drain ends: by itself, or early because no reboot can follow it.
namespace conclave::locksmith {

bool Life::is_preparing() const {
  const bool is_before_reboot =
      stage() == Stage::admitting || stage() == Stage::draining || stage() == Stage::warning || stage() == Stage::confirming;
  return is_before_reboot && attempt_.drained && attempt_.asked == 0 && !attempt_.saw_shutdown;
}

void Life::review_drain(const Now& now, Effects& out) {
  if (stage() == Stage::draining && part<stages::Draining>().is_stopping) return;
  if (!is_preparing() || mutants::finish_hopeless_drain) return;
  // A check that is under way decides by itself, with fresher facts. After a restart of the daemon nothing is known before it.
  if (stage() == Stage::admitting || (stage() == Stage::confirming && !wake_at_)) return;
  std::string why;
  if (auto obstacle = interrupts_drain(now)) {
    why = std::move(obstacle->detail);
  } else if (slot_.token.is_zero() && needs_slot(options_.strategy, now.cluster)) {
    why = "the slot was revoked";
  } else if (!need_.needed && need_.problem.empty()) {
    why = "a reboot is no longer needed";
  } else {
    return;
  }
  if (stage() != Stage::draining) return undo(out, std::move(why));
  // The steps must have ended before they are undone.
  part<stages::Draining>().is_stopping = true;
  obstacle_.detail = std::move(why);
  out.emplace_back(todo::StopDrain{});
}

void Life::end_drain(const happened::HooksDone& done, const Now& now, Effects& out) {
  CONCLAVE_ASSERT(stage() == Stage::draining);
  if (part<stages::Draining>().is_stopping) return undo(out, obstacle_.detail);
  if (done.service_objects) {
    defer({.cause = Cause::service, .detail = done.detail, .awaits_reboot = done.awaits_reboot}, now);
    return undo(out, done.detail);
  }
  if (!done.ok) return fail_try(out, {Cause::drain, "pre-reboot hooks failed: " + done.detail});
  enter(stages::Warning{}, need_.reason);
  out.emplace_back(todo::WarnUsers{});
}

}  // namespace conclave::locksmith
