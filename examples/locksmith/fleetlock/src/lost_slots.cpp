#include "lost_slots.hpp"

#include "conclave/locksmith/groups.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::locksmith::fleetlock {

Result<void> pause_if_slots_may_be_lost(Client& client, const std::string& group, bool has_seen_replacement,
                                        std::chrono::milliseconds timeout) {
  const std::string key = recipes::core::key_of(recipes::core::kind::reboot, group) + "//fleetlock";
  const auto stored = client.get(key, {}, {timeout});
  if (!stored) return fail(stored.error());
  const ClusterId cluster = stored->header.cluster;
  const bool is_current = stored->kv && stored->kv->value == to_string(cluster);
  const bool is_restored = stored->kv && !is_current;
  if (is_restored || has_seen_replacement) {
    Group slots(client, group, {.owner = "locksmith-fleetlock"});
    const auto view = slots.status({timeout, {}});
    if (!view) return fail(view.error());
    if (!view->policy.paused && !(is_restored && view->resumed_in == cluster)) {
      const auto paused = slots.pause("locksmith-fleetlock",
                                      "the cluster was restored or rolled back, and may have lost slots; check which machines are "
                                      "rebooting, then run `locksmithctl resume`",
                                      {timeout, {}});
      if (!paused) return fail(paused.error());
    }
  }
  if (is_current) return {};
  return client.put(key, to_string(cluster), {}, {timeout}).transform([](const auto&) {});
}

}  // namespace conclave::locksmith::fleetlock
