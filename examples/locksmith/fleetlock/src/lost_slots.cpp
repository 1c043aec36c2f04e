#include "lost_slots.hpp"

#include <optional>

#include "conclave/locksmith/groups.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::locksmith::fleetlock {
namespace {

/// What this process knows of a group.
struct Witness {
  std::optional<ClusterId> replaced{};  // the cluster that it has seen being replaced
  bool was_asked = true;                // for a slot of the group
};

Result<void> pause_if_slots_may_be_lost(Client& client, const std::string& group, Witness witness,
                                        std::chrono::milliseconds timeout) {
  const std::string key = recipes::core::key_of(recipes::core::kind::reboot, group) + "//fleetlock";
  const auto stored = client.get(key, {}, {timeout});
  if (!stored) return fail(stored.error());
  if (!stored->kv && !witness.was_asked) return {};
  const ClusterId cluster = stored->header.cluster;
  const bool is_current = stored->kv && stored->kv->value == to_string(cluster);
  const bool is_rolled_back = witness.replaced == cluster || (witness.replaced == ClusterId() && is_current);
  const bool is_restored = !is_current && (stored->kv || witness.replaced);
  if (is_rolled_back || is_restored) {
    Group slots(client, group, {.owner = "locksmith-fleetlock"});
    const auto view = slots.status({timeout, {}});
    if (!view) return fail(view.error());
    if (!view->policy.paused && !view->broken && (is_rolled_back || view->resumed_in != cluster)) {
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

}  // namespace

Result<void> pause_if_restored(Client& client, const std::string& group, std::chrono::milliseconds timeout) {
  return pause_if_slots_may_be_lost(client, group, {}, timeout);
}

Result<void> pause_after_replacement(Client& client, ClusterId former, const std::set<std::string>& asked,
                                     std::chrono::milliseconds timeout) {
  const auto listed = list_groups(client, {timeout, {}});
  // A login may have rights only for the groups that it serves.
  if (!listed && listed.error().code != Errc::permission_denied) return fail(listed.error());
  std::set<std::string> groups = asked;
  if (listed) groups.insert_range(*listed);
  for (const std::string& group : groups) {
    const auto paused = pause_if_slots_may_be_lost(client, group, {former, asked.contains(group)}, timeout);
    if (!paused && paused.error().code != Errc::permission_denied) return paused;
  }
  return {};
}

}  // namespace conclave::locksmith::fleetlock
