#include <algorithm>
#include <utility>

#include "conclave/locksmith_core/life.hpp"
#include "mutants.hpp"

/// A machine at rest: when it queues for a slot.
namespace conclave::locksmith {

namespace {
/// The wall clock can jump, so the window is checked at least this often, however far away it is.
constexpr Duration window_look_max = std::chrono::minutes(1);
}  // namespace

std::optional<Obstacle> Life::in_vain() const {
  if (!last_reboot_.was_in_vain(need_)) return std::nullopt;
  return Obstacle{Cause::need, need_.reason + ", even after a reboot; remove the cause, or retry with `locksmithctl need-reboot`",
                  true};
}

void Life::wake_at_window(const Now& now) {
  if (now.window_changes == 0) return;
  const Duration until = milliseconds(std::max<WallMillis>(1, now.window_changes - now.wall));
  wake_in(std::min(until, window_look_max), now);
}

bool Life::is_window_right(const Now& now) {
  if (!now.window_open) {
    window_fit_.close();
    enter(stages::Waiting{},
          window_fit_.needs_longer() ? Obstacle{Cause::window, window_fit_.why_not(), true} : *why_not_queue(now));
    return false;
  }
  const bool fits = window_fit_.try_open(now.wall, now.window_changes, need_.wish);
  if (!fits) enter(stages::Waiting{}, Obstacle{Cause::window, window_fit_.why_not(), window_fit_.needs_longer()});
  return fits;
}

std::optional<Obstacle> Life::why_not_queue(const Now& now) const {
  const bool queues = needs_slot(options_.strategy, now.cluster);
  const auto obstacle = may_go_down(now, {.required = queues});
  if (!obstacle || !queues) return obstacle;
  // Another member's reboot ends before the only slot is free, so this machine can keep its place.
  const bool keeps_place = is_enforced_by_queue(obstacle->cause) || (obstacle->cause == Cause::queue && now.is_only_slot_taken);
  return keeps_place ? std::nullopt : obstacle;
}

bool Life::can_reboot_soon(const Now& now) const {
  if (options_.strategy == Strategy::off) return false;
  if (mutants::keep_refusing_jobs) return true;
  if (obstacle_.cause == Cause::window) return false;  // which may be open, but too short
  // What would hold it back once the other machines have rebooted.
  Conditions later = now;
  later.connection.clear();
  later.checked = true;
  later.cluster.error.clear();
  if (!later.other_slots.empty()) later.cluster = {};
  if (later.machine.service && later.machine.service->awaits_reboot) later.machine.service.reset();
  return !may_go_down(later, {.required = needs_slot(options_.strategy, now.cluster)});
}

void Life::record_health_at_rest(const happened::Health& health, const Now& now) {
  if (health.ok) {
    failures_at_rest_.record_pass(now.time, options_.health_hold);
    healthy_ = true;
  } else if (failures_at_rest_.record_failure(health.detail, now.time, options_.health_hold) || !failures_at_rest_.has_passed()) {
    healthy_ = false;
  }
}

void Life::consider(const Now& now, Effects& out) {
  if (options_.strategy == Strategy::off || !need_.needed) {
    backoff_.failed_attempts = 0;
    if (!need_.problem.empty()) return enter(stages::Idle{}, Obstacle{Cause::need, need_.problem, true});
    return enter(stages::Idle{}, need_.needed ? "a reboot is needed: " + need_.reason : "");
  }
  if (auto obstacle = in_vain()) return enter(stages::Waiting{}, std::move(*obstacle));
  if (backoff_.not_before && now.time < *backoff_.not_before) {
    enter(stages::Waiting{}, backoff_.queue_failure.cause == Cause::none ? backoff_.failure : backoff_.queue_failure);
    wake_at_ = *backoff_.not_before;
    return;
  }
  // A closed window is left to is_window_right(), which counts the windows that pass.
  if (auto obstacle = why_not_queue(now); obstacle && (now.window_open || !now.windows_meet || obstacle->cause != Cause::window)) {
    enter(stages::Waiting{}, std::move(*obstacle));
    return wake_at_window(now);
  }
  const bool has_window_opened = obstacle_.cause == Cause::window;
  if (!is_window_right(now)) return wake_at_window(now);
  if (!needs_slot(options_.strategy, now.cluster)) {
    enter(stages::Admitting{}, need_.reason);
    out.emplace_back(todo::Look{});
    return;
  }
  enter(stages::Queueing{}, need_.reason);
  wake_at_window(now);
  out.emplace_back(todo::Queue{has_window_opened});
}

void Life::on(const happened::NeedKnown& known, const Now& now, Effects& out) {
  // One failed run of the need command does not show that the need is gone. The last check decides.
  if (is_preparing() && !known.need.needed && !known.need.problem.empty() && !attempt_.action) return;
  const Need before = std::exchange(need_, known.need);
  if (need_.wish > before.wish || (need_.action && need_.action != before.action)) backoff_.not_before.reset();
  if (!is_at_rest()) return;  // it is looked at where it matters
  if (!last_reboot_.journal_reason().empty() && last_reboot_.count_for(need_) == 0 && need_.problem.empty() && !need_.action) {
    last_reboot_ = {};
    journal_.reason.clear();
    out.emplace_back(todo::Save{journal_});
  }
  if (stage() != Stage::queueing) return consider(now, out);
  const auto place_of = [](const Need& need) {
    Claim claim = need.claim_of({});
    claim.reason.clear();
    return claim;
  };
  if (need_.needed && place_of(need_) == place_of(before) && !why_not_queue(now)) return;
  out.emplace_back(todo::LeaveQueue{});
  if (!need_.needed) return be_idle(now, out);
  consider(now, out);
}

void Life::on(const happened::QueueFailed& failed, const Now& now, Effects&) {
  slot_.is_requeued = false;
  if (stage() != Stage::queueing) return;
  defer({Cause::connection, failed.detail}, now);
  enter(stages::Waiting{}, backoff_.queue_failure);
  wake_at_ = backoff_.not_before;
}

}  // namespace conclave::locksmith
