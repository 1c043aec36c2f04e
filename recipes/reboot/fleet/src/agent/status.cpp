#include <utility>

#include "agent/core.hpp"

namespace conclave::locksmith::fleet {

void StatusReporter::tell() {
  const Life& life = agent_.life;
  const Safeguards& safeguards = agent_.safeguards;
  const ConditionMonitor::LastRead& group = agent_.conditions.last_read();
  const Now at = agent_.conditions.now();
  auto [status, presence] = own_report(life, at, safeguards, agent_.health.probation(), agent_.activity);
  presence.host = agent_.options.machine.host;
  presence.boot = agent_.boot();
  if (agent_.is_leaving) {
    presence.on_probation = false;
    presence.suspect.clear();
  }
  if (presence.on_probation) presence.cluster = group.cluster.is_zero() ? safeguards.cluster : group.cluster;
  LastingReport lasting{.trial = safeguards.trial};
  agent_.actions.report(lasting);
  agent_.registrar->tell(presence, agent_.health.answered(), std::move(lasting));

  std::string trouble;
  const std::string in_queue = status.cause == Cause::queue ? agent_.activity.waits_for : "";
  for (const std::string& one : {group.trouble, at.connection, at.identity, in_queue, agent_.slots.ownership().doubtful_slot(),
                                 presence.failing, presence.suspect})
    if (trouble.empty()) trouble = one;
  if (status.detail.ends_with(trouble)) trouble.clear();
  const Shown shown{.stage = life.stage(),
                    .detail = status.detail,
                    .need = life.need(),
                    .healthy = life.is_healthy(),
                    .slot = life.slot(),
                    .window_open = at.window_open,
                    .window_changes = at.window_changes,
                    .trouble = std::move(trouble),
                    .needs_person = life.needs_person(),
                    .blocked_by = status.cause,
                    .warnings = warnings(),
                    .failing = std::move(presence.failing),
                    .regressed = presence.regressed};
  if (std::exchange(shown_, shown) != shown) agent_.host.show(shown);
}

std::vector<std::string> StatusReporter::warnings() const {
  std::vector<std::string> all;
  if (std::string outage = outage_warning(agent_.conditions.cluster()); !outage.empty()) all.push_back(std::move(outage));
  if (const auto& group = agent_.conditions.last_read(); group.policy.spacing.count() > 0 && !group.rests_after_release)
    all.emplace_back(
        "the group's spacing was set by locksmith 0.2.0 and counts only from the grant of a slot; set it again with "
        "`locksmithctl group set spacing=...` to make it count from the release too");
  return all;
}

}  // namespace conclave::locksmith::fleet
