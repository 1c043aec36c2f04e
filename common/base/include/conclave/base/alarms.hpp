#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

/// Every alarm, and what it means for the checks that act on alarms. Each is raised and cleared by the member that has it; those
/// of the cluster are its leader's, and the followers repeat commit-stalled.
namespace conclave {

struct Alarm {
  enum Effect : std::uint8_t {
    blocks_writes = 1U,     ///< writes that add data are refused; etcd's API calls that NOSPACE
    stores_nothing = 2U,    ///< the member does not help a write to its quorum, or soon will not
    forbids_downtime = 4U,  ///< the member may fail next, so no other voter is stopped on purpose
    stops_commits = 8U,     ///< no write of any kind ends, although there is a leader
  };
  std::string_view name;
  unsigned effects = 0;
  std::string_view remedy{};  ///< empty: it depends on the case
};

inline constexpr std::array<Alarm, 17> all_alarms = {{
    {"disk-low", Alarm::blocks_writes | Alarm::forbids_downtime, "add disk space, or delete keys and run `conclavectl compact`"},
    {"disk-full", Alarm::blocks_writes | Alarm::stores_nothing | Alarm::forbids_downtime,
     "its disk is full; free some space, or run `conclavectl compact`"},
    {"disk-stalled", Alarm::stores_nothing | Alarm::forbids_downtime, "a write to its disk has stalled; check the disk"},
    {"memory-low", Alarm::blocks_writes | Alarm::forbids_downtime, "give it more memory, or delete keys"},
    {"quota", Alarm::blocks_writes, "delete keys, or raise the quota"},
    {"member-down"},
    {"spare-missing"},
    {"backup-behind"},
    {"zone-at-risk"},
    {"backup-missing"},
    {"log-lost", Alarm::stores_nothing | Alarm::forbids_downtime, "its disk was rolled back; it needs an empty data directory"},
    {"split-cluster"},
    {"data-lost"},
    {"disk-damaged", Alarm::forbids_downtime},
    {"disk-failing", Alarm::forbids_downtime, "replace its disk"},
    {"commit-stalled", Alarm::stops_commits, "nothing commits; check the disks of the voters and the links between them"},
    {"clock-skew", 0, "its time of day differs from that of the other members; check their NTP service"},
}};

/// Null for an alarm of a later version.
[[nodiscard]] inline const Alarm* find_alarm(std::string_view name) {
  const auto* const found = std::ranges::find(all_alarms, name, &Alarm::name);
  return found == all_alarms.end() ? nullptr : found;
}

/// The first of the `raised` alarms that has one of the `effects`, or null.
[[nodiscard]] inline const Alarm* alarm_that(unsigned effects, std::span<const std::string> raised) {
  for (const std::string& name : raised)
    if (const Alarm* alarm = find_alarm(name); alarm != nullptr && (alarm->effects & effects) != 0) return alarm;
  return nullptr;
}

}  // namespace conclave
