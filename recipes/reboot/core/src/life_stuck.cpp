#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/life.hpp"

/// The two ways on for a machine whose checks or post-reboot hooks keep failing: another reboot, and an operator's acceptance.
namespace conclave::locksmith {

bool Life::is_recovering() const {
  return stage() == Stage::checking || stage() == Stage::restoring || stage() == Stage::verifying;
}

/// The machine keeps its slot for that reboot, because otherwise the next machine would get the update that broke this one.
bool Life::reboot_again(const Now& now, Effects& out) {
  auto& current = part<stages::Rebootable>();
  CONCLAVE_ASSERT(current.stalled_since.has_value());
  // A further run is a fix only for a machine that is known to be stuck. Any other must wait for that run's trial.
  const bool is_action = need_.action && is_recovering() && (need_.action->reverts || obstacle_.needs_operator);
  const bool is_new = !need_.action && need_.wish > journal_.wish;
  const bool is_pending = is_recovering() && !need_.action && !need_.wish.is_zero() && journal_.boot == boot_ && !has_acted();
  const bool may_be_starting = !obstacle_.needs_operator && now.time - *current.stalled_since < options_.health_hold;
  if (!(is_action || is_new || is_pending) || may_be_starting || options_.strategy == Strategy::off) return false;
  if (is_new && is_recovering() && !has_acted()) {  // from now on any reboot fulfils the request, also one by hand
    journal_.boot = boot_;
    journal_.wish = need_.wish;
    out.emplace_back(todo::Save{journal_});
  }
  if (backoff_.not_before && now.time < *backoff_.not_before) return false;
  // These obstacles can last for days, and are known without running any gate.
  if (now.group == GroupState::paused)
    current.readmission_obstacle = now.group_detail;
  else if (!now.window_open)
    current.readmission_obstacle = "the reboot window is closed";
  else if (slot_.is_requeued)
    current.readmission_obstacle = "it is in the queue for a slot";
  else
    current.is_readmitting = true;
  if (!current.readmission_obstacle.empty()) obstacle_.detail += "; the requested reboot waits: " + current.readmission_obstacle;
  if (current.is_readmitting) out.emplace_back(todo::Look{});
  return current.is_readmitting;
}

void Life::readmit(const happened::Looked& looked, const Now& now, Effects& out) {
  if (looked.goes_down) return refuse_readmission("a shutdown is in progress", now);
  const std::optional<Obstacle> why = take_in(looked, now);
  if (slot_.token.is_zero() && need_.needed && !attempt_.follows_action && needs_slot(options_.strategy, now.cluster)) {
    // An evicted machine queues from where it is, because undoing its drain would send traffic to a broken machine.
    if (auto obstacle = why_not_queue(now)) return refuse_readmission(std::move(obstacle->detail), now);
    slot_.is_requeued = true;
    out.emplace_back(todo::Queue{});
    return refuse_readmission({}, now);
  }
  if (why) return refuse_readmission(why->detail + (looked.moved ? "; reboot the machine by hand" : ""), now);
  if (!looked.missing_report.empty()) return refuse_readmission(looked.missing_report, now);
  if (!looked.suspect.empty()) return refuse_readmission(looked.suspect, now);
  attempt_.failed = false;
  begin_drain(now, out);
}

void Life::refuse_readmission(std::string why, const Now& now) {
  auto& current = part<stages::Rebootable>();
  current.is_readmitting = attempt_.follows_action = false;
  current.readmission_obstacle = std::move(why);
  wake_in(options_.retry_pause, now);
}

void Life::on(const happened::Accepted&, const Now&, Effects&) {
  if (!is_recovering() || obstacle_.cause != Cause::health) return;
  auto& current = part<stages::HealthHold>();
  obstacle_ = {Cause::none, "accepted by an operator"};
  current.failures = {};
  current.stalled_since.reset();
}

}  // namespace conclave::locksmith
