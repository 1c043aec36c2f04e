#include <algorithm>
#include <utility>

#include "conclave/locksmith_core/life.hpp"
#include "mutants.hpp"

/// After the boot: the two holds of health, and the release of the slot.
namespace conclave::locksmith {

bool Life::is_passing_checks() const {
  const auto* const current = stages::part_of<const stages::HealthHold>(state_);
  return current != nullptr && current->healthy_since.has_value();
}

std::string Life::suspect() const {
  const auto* const current = std::get_if<stages::Verifying>(&state_);
  return current == nullptr || obstacle_.needs_operator ? "" : current->failures.suspect();
}

void Life::stall(Cause cause, std::string detail, const Now& now) {
  obstacle_.cause = cause;
  obstacle_.detail = std::move(detail);
  auto& since = part<stages::Retrying>().stalled_since;
  if (!since) since = now.time;
  if (now.time - *since >= options_.failure_pause) obstacle_.needs_operator = true;
}

void Life::release(Stage stage, std::string detail, Effects& out) {
  CONCLAVE_ASSERT(stage == Stage::releasing || stage == Stage::returning);
  enter_for_good(stage == Stage::releasing ? stages::Any(stages::Releasing{}) : stages::Returning{}, out, detail);
  part<stages::Explained>().why = std::move(detail);
  out.emplace_back(
      todo::Release{stage == Stage::releasing ? Deed::released : Deed::returned, slot_.token, part<stages::Explained>().why});
}

void Life::check_health(const Now&, Effects& out) {
  journal_.repeats = 0;
  enter_for_good(stages::Checking{}, out, has_acted() && !has_rebooted() ? "after the action" : "after the boot");
  out.emplace_back(todo::CheckHealth{});
}

void Life::on(const happened::Health& health, const Now& now, Effects& out) {
  if (stage() != Stage::checking && stage() != Stage::verifying) {
    if (is_at_rest()) record_health_at_rest(health, now);
    return;
  }
  auto& current = part<stages::HealthHold>();
  if (mutants::release_unhealthy) current.healthy_since = now.time - options_.health_hold;
  if (!health.ok && !mutants::release_unhealthy) {
    const bool is_under_traffic = stage() == Stage::verifying && health.cause == Cause::health && health.is_certain;
    // A service that has passed under traffic is not just slow to start.
    if (is_under_traffic && current.failures.has_passed() &&
        current.failures.record_failure(health.detail, now.time, options_.health_hold))
      obstacle_.needs_operator = true;
    current.healthy_since.reset();
    stall(health.cause, "unhealthy: " + health.detail, now);
    if (health.cause != Cause::connection && reboot_again(now, out)) return;
    return wake_in(options_.health_pause, now);
  }
  // The hold runs twice, because many faults show only under traffic.
  const Duration hold =
      mutants::short_hold_under_traffic && stage() == Stage::verifying ? options_.health_pause : options_.health_hold;
  current.failures.record_pass(now.time, options_.health_hold);
  if (!current.healthy_since) current.healthy_since = now.time;
  const Duration held = now.time - *current.healthy_since;
  if (held < hold) {
    if (!obstacle_.needs_operator) obstacle_.cause = Cause::none;
    obstacle_.detail = "healthy for " + std::to_string(std::chrono::duration_cast<seconds>(held).count()) + " s";
    return wake_in(std::min(options_.health_pause, hold - held), now);
  }
  healthy_ = true;
  failures_at_rest_.record_pass(now.time, options_.health_hold);
  // A slot that was taken for a second reboot goes back unused if the machine recovers first.
  const bool is_unused = !slot_.token.is_zero() && journal_.boot == boot_ && !has_used_slot();
  if (stage() == Stage::verifying) return release(is_unused ? Stage::returning : Stage::releasing, "health checks passed", out);
  enter_for_good(stages::Restoring{}, out, "health checks passed");
  out.emplace_back(todo::PostHooks{});
}

void Life::on(const happened::Released&, const Now& now, Effects& out) {
  if (stage() != Stage::releasing && stage() != Stage::returning) return;
  if (stage() == Stage::releasing && !journal_.wish.is_zero() && journal_.boot != boot_) {
    out.emplace_back(todo::Fulfil{journal_.wish});
    if (need_.wish == journal_.wish) need_ = {};
  }
  if (stage() == Stage::releasing) {  // check again whether the reboot removed the need
    need_ = {};
    last_reboot_ = LastReboot(journal_.reason);
    out.emplace_back(todo::Notify{"return", part<stages::Explained>().why});
  }
  if (attempt_.failed) backoff_.not_before = now.time + options_.failure_pause;
  attempt_.failed = false;
  be_idle(now, out);
}

void Life::on(const happened::ReleaseFailed& failed, const Now& now, Effects& out) {
  if (stage() != Stage::releasing && stage() != Stage::returning) return;
  // A daemon that has restarted may learn only now that its slot is from an earlier boot.
  if (stage() == Stage::returning && has_used_slot()) return end_attempt(now, out);
  stall(Cause::connection, "cannot release the slot: " + failed.detail, now);
  wake_in(options_.retry_pause, now);
}

}  // namespace conclave::locksmith
