#include "conclave/locksmith_core/reboot_calendar.hpp"

namespace conclave::locksmith {

void RebootCalendar::fill(Now& now) const {
  now.window_open = true;
  now.window_changes = 0;
  const auto add = [&](const std::vector<Window>& windows, const OffsetAt& zone) {
    const bool open = is_open(windows, zone, now.wall);
    const WallMillis next = open ? closing(windows, zone, now.wall).value_or(0) : next_opening(windows, zone, now.wall);
    now.window_open = now.window_open && open;
    if (next > now.wall && (now.window_changes == 0 || next < now.window_changes)) now.window_changes = next;
  };
  add(own, own_zone);
  add(group, group_zone);
  now.windows_meet = now.window_open || windows_meet(own, own_zone, group, group_zone, now.wall);
}

}  // namespace conclave::locksmith
