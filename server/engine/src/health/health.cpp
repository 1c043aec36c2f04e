#include "health.hpp"

namespace conclave::engine {

std::vector<AlarmId> alarms_of(const Health& health) {
  std::vector<AlarmId> alarms;
  if (health.disk_space.full) alarms.push_back(AlarmId::disk_full);
  if (health.disk_space.low) alarms.push_back(AlarmId::disk_low);
  if (health.disk_stalled) alarms.push_back(AlarmId::disk_stalled);
  if (health.commit_stalled || health.leader_stalled) alarms.push_back(AlarmId::commit_stalled);
  if (health.disk_damaged) alarms.push_back(AlarmId::disk_damaged);
  if (health.disk_failing) alarms.push_back(AlarmId::disk_failing);
  if (health.log_lost) alarms.push_back(AlarmId::log_lost);
  if (health.memory_low) alarms.push_back(AlarmId::memory_low);
  if (health.clock_skewed) alarms.push_back(AlarmId::clock_skew);
  if (health.has_rival) alarms.push_back(AlarmId::split_cluster);
  return alarms;
}

std::string why_not_serving(const Health& health, const std::string& name) {
  if (health.log_lost) {
    return name + " lacks log entries that it had acknowledged, as after a rollback of its disk, and neither votes nor serves. " +
           "It rejoins by itself once the others have a quorum";
  }
  if (health.joining) return name + " is joining the cluster, and serves no requests until it has caught up";
  return health.loading_snapshot ? why_loading(name) : std::string();
}

std::string why_left_behind(const Health& health, const std::string& name) {
  if (health.disk_space.exhausted) return name + " cannot follow the leader while its disk is full; use another member";
  if (health.disk_hangs) return name + " cannot follow the leader while its disk hangs; use another member";
  return health.awaits_snapshot ? why_loading(name) : name + " is catching up with the leader; use another member";
}

std::string why_loading(const std::string& name) { return name + " is loading a snapshot; use another member"; }

std::optional<std::string> why_no_room(const Health& health, bool quorum_needs_full_disk, bool peer_memory_low) {
  if (health.disk_space.low) return "the leader's disk is nearly full; free disk space or run `conclavectl compact`";
  if (quorum_needs_full_disk) return "the quorum needs a member whose disk is full; free disk space or run `conclavectl compact`";
  if (health.memory_low) return "the leader's memory is nearly full; delete keys or give the leader more memory";
  if (peer_memory_low) return "a member's memory is nearly full; delete keys or give that member more memory";
  return std::nullopt;
}

}  // namespace conclave::engine
