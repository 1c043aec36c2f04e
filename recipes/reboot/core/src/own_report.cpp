#include "conclave/locksmith_core/own_report.hpp"

#include <algorithm>

#include "conclave/locksmith_core/machine_status.hpp"

namespace conclave::locksmith {

OwnReport own_report(const Life& life, const Now& now, const Safeguards& safeguards, const Probation& probation,
                     const Activity& activity) {
  OwnReport report{life.status(now), {}};
  auto& [status, presence] = report;
  if (life.stage() == Stage::queueing && status.cause == Cause::queue && activity.queue_is_frozen)
    status = {Cause::frozen, "the group is frozen: " + activity.waits_for};
  if ((life.stage() == Stage::draining || life.stage() == Stage::acting) && !activity.progress.empty())
    status.detail = activity.progress;
  if (!activity.slow_report.empty() && !status.needs_operator) status = {Cause::queue, activity.slow_report};
  presence.state = life.stage() == Stage::idle && life.strategy() == Strategy::off ? "off" : name_of(life.stage());
  // How long it has been healthy would cost a write for each check.
  if (!life.is_passing_checks() || status.detail != life.detail()) presence.detail = status.detail;
  presence.blocked_by = name_of(status.cause);
  presence.needed_since = life.need().needed ? life.need().since : 0;
  presence.healthy = life.is_healthy();
  presence.needs_person = life.needs_person();
  presence.regressed = !safeguards.regression.empty();
  presence.failing = presence.regressed ? safeguards.regression : activity.failing;
  presence.on_probation = is_observed(safeguards, life) && !presence.regressed;
  if (!presence.regressed) presence.suspect = presence.on_probation ? probation.failures().suspect() : life.suspect();
  presence.awaits_reboot = status.awaits_reboot;
  presence.accepts = true;
  presence.is_recovered =
      presence.regressed && (life.is_recovering() ? life.is_passing_checks() : life.is_at_rest() && probation.has_passed());
  presence.version = actions_version;
  if (const auto action = life.current_action()) {
    presence.action = title_of(*action);
    presence.reverts = action->reverts;
  }
  presence.why_no_runs =
      life.strategy() == Strategy::lock
          ? activity.why_no_runs
          : "its daemon has the strategy '" + std::string(name_of(life.strategy())) + "', and actions need 'lock'";
  presence.since = now.wall;
  return report;
}

bool gets_slot_in_turn(const GroupView& view, WallMillis now, const std::string& machine) {
  if (slot_of(view, machine) != nullptr) return true;
  if (is_frozen(view, now, machine)) return false;
  const auto is_stuck = [](const MachineStatus& other) { return other.holds_slot && (other.is_overdue || other.needs_operator); };
  return static_cast<std::uint64_t>(std::ranges::count_if(machine_statuses(view, now), is_stuck)) < effective_slots(view);
}

}  // namespace conclave::locksmith
