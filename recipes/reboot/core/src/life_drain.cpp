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
  if (stage() == Stage::draining && part<stages::Draining>().stops_for) return;
  if (!is_preparing() || mutants::finish_hopeless_drain) return;
  // A check that is under way decides by itself, with fresher facts. After a restart of the daemon nothing is known before it.
  if (stage() == Stage::admitting || (stage() == Stage::confirming && !wake_at_)) return;
  std::optional<Obstacle> why = why_not(now);
  // Nothing runs between the last checks, and retry_or_fail() bounds their number.
  if (!why || (stage() == Stage::confirming && may_be_due_to_drain(why->cause))) return;
  if (stage() != Stage::draining) return cancel_drain(std::move(*why), now, out);
  // The steps must have ended before they are undone.
  obstacle_.detail = why->detail;
  part<stages::Draining>().stops_for = std::move(why);
  out.emplace_back(todo::StopDrain{});
}

void Life::cancel_drain(Obstacle why, const Now& now, Effects& out) {
  if (!now.window_open) window_fit_.call_off(now.wall, journal_.wish);
  const bool is_elsewhere = why.cause == Cause::service || why.cause == Cause::connection || why.cause == Cause::queue;
  // Without a long pause, a drain that closes its own gate would run in a loop.
  if (may_be_due_to_drain(why.cause) && !is_elsewhere) return fail_try(out, std::move(why));
  if (is_elsewhere || why.cause == Cause::by_operator) defer(why, now);
  undo(out, std::move(why.detail));
}

void Life::end_drain(const happened::HooksDone& done, const Now& now, Effects& out) {
  CONCLAVE_ASSERT(stage() == Stage::draining);
  if (auto why = part<stages::Draining>().stops_for.or_else([&] { return done.obstacle; }))
    return cancel_drain(std::move(*why), now, out);
  if (!done.ok) return fail_try(out, {Cause::drain, "pre-reboot hooks failed: " + done.detail});
  if (auto why = mutants::finish_hopeless_drain ? std::nullopt : why_not(now)) return cancel_drain(std::move(*why), now, out);
  if (attempt_.action) {  // it ends nobody's session
    enter(stages::Confirming{}, need_.reason);
    out.emplace_back(todo::Look{});
    return;
  }
  enter(stages::Warning{}, need_.reason);
  out.emplace_back(todo::WarnUsers{});
}

}  // namespace conclave::locksmith
