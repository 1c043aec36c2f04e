#include "conclave/locksmith_core/need.hpp"

#include <algorithm>
#include <utility>

namespace conclave::locksmith {
namespace {

/// The journal's format has no field for the count, and a daemon refuses a journal with a field that it does not know.
constexpr const char* second_time = " again";

}  // namespace

bool Needs::read_wish(const GroupView& view, const std::string& machine) {
  Need found;
  for (const WishView& one : view.wishes)
    if (one.machine == machine && one.revision != fulfilled)
      found = {.needed = true,
               .reason = one.wish.reason,
               .priority = one.wish.priority,
               .wish = one.revision,
               .since = one.wish.at,
               .ignores_windows = one.wish.ignores_windows,
               .overrides_hold = one.wish.overrides_hold};
  return std::exchange(wish, found) != found;
}

Need Needs::whole(bool is_rebooting) const {
  Need reboot = wish;
  if (local && local->needed && wish.needed) {
    reboot.reason = local->reason;
    reboot.priority = local->priority;
    reboot.renewed = local->renewed;
    reboot.since = std::min(local->since, wish.since);
    reboot.changed_at = std::max({local->since, local->changed_at, wish.since});
  } else if (local && !wish.needed) {
    reboot = *local;
  }
  reboot.ignores_windows = reboot.ignores_windows || follows_action.value_or(false);
  const bool is_urgent = reboot.overrides_hold || (reboot.ignores_windows && !action.ignores_windows);
  if (!action.needed || (reboot.needed && (is_rebooting || is_urgent))) return reboot;
  Need first = action;
  first.wish = wish.wish;  // so that the journal can tell a later request from this one
  return first;
}

Claim Need::claim_of(Claim machine) const {
  machine.reason = reason;
  machine.priority = priority;
  machine.by = daemon_name;
  machine.needed_since = std::max<WallMillis>(since, 1);
  machine.run = action ? action->run : 0;
  machine.changed_at = action && action->reverts ? 0 : std::max(machine.needed_since, changed_at);
  machine.overrides_hold = overrides_hold;
  return machine;
}

int LastReboot::count_for(const Need& need) const {
  if (!need.needed || need.action || journal_reason_.empty()) return 0;
  if (journal_reason_ == need.reason) return 1;
  return journal_reason_ == need.reason + second_time ? 2 : 0;
}

bool LastReboot::was_in_vain(const Need& need) const { return need.wish.is_zero() && count_for(need) >= (need.renewed ? 2 : 1); }

LastReboot LastReboot::followed_by(const Need& need) const {
  return LastReboot(need.reason + (need.renewed && count_for(need) != 0 ? second_time : ""));
}

}  // namespace conclave::locksmith
