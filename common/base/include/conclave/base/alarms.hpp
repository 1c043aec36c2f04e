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

/// In the order in which a member's status lists them.
enum class AlarmId : std::uint8_t {
  disk_full,
  disk_low,
  disk_stalled,
  commit_stalled,
  disk_damaged,
  disk_failing,
  log_lost,
  memory_low,
  quota,
  member_down,
  spare_missing,
  zone_at_risk,
  clock_skew,
  split_cluster,
  data_lost,
  backup_behind,
  backup_missing,
};

struct Alarm {
  enum Effect : std::uint8_t {
    blocks_writes = 1U,     ///< writes that add data are refused; etcd's API calls that NOSPACE
    stores_nothing = 2U,    ///< the member does not help a write to its quorum, or soon will not
    forbids_downtime = 4U,  ///< the member may fail next, so no other voter is stopped on purpose
    stops_commits = 8U,     ///< no write of any kind ends, although there is a leader
  };
  std::string_view name;  ///< as on the wire, in metrics and in the manual
  AlarmId id;
  unsigned effects = 0;
  std::string_view remedy{};  ///< empty: it depends on the case
};

inline constexpr std::array<Alarm, 17> all_alarms = {{
    {"disk-low", AlarmId::disk_low, Alarm::blocks_writes | Alarm::forbids_downtime,
     "add disk space, or delete keys and run `conclavectl compact`"},
    {"disk-full", AlarmId::disk_full, Alarm::blocks_writes | Alarm::stores_nothing | Alarm::forbids_downtime,
     "its disk is full; free some space, or run `conclavectl compact`"},
    {"disk-stalled", AlarmId::disk_stalled, Alarm::stores_nothing | Alarm::forbids_downtime,
     "a write to its disk has stalled; check the disk"},
    {"memory-low", AlarmId::memory_low, Alarm::blocks_writes | Alarm::forbids_downtime, "give it more memory, or delete keys"},
    {"quota", AlarmId::quota, Alarm::blocks_writes, "delete keys, or raise the quota"},
    {"member-down", AlarmId::member_down},
    {"spare-missing", AlarmId::spare_missing},
    {"backup-behind", AlarmId::backup_behind},
    {"zone-at-risk", AlarmId::zone_at_risk},
    {"backup-missing", AlarmId::backup_missing},
    {"log-lost", AlarmId::log_lost, Alarm::stores_nothing | Alarm::forbids_downtime,
     "its disk was rolled back; it needs an empty data directory"},
    {"split-cluster", AlarmId::split_cluster},
    {"data-lost", AlarmId::data_lost},
    {"disk-damaged", AlarmId::disk_damaged, Alarm::forbids_downtime},
    {"disk-failing", AlarmId::disk_failing, Alarm::forbids_downtime, "replace its disk"},
    {"commit-stalled", AlarmId::commit_stalled, Alarm::stops_commits,
     "nothing commits; check the disks of the voters and the links between them"},
    {"clock-skew", AlarmId::clock_skew, 0, "its time of day differs from that of the other members; check their NTP service"},
}};

[[nodiscard]] constexpr std::string_view name_of(AlarmId id) { return std::ranges::find(all_alarms, id, &Alarm::id)->name; }
[[nodiscard]] inline bool is_raised(AlarmId id, std::span<const std::string> raised) {
  return std::ranges::count(raised, name_of(id)) != 0;
}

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
