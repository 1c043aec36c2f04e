#include "backup_record.hpp"

namespace conclave::engine {
namespace {

/// The uploader notices a new leadership or new settings within half a second.
constexpr Duration first_backup_report_within = seconds(3);
constexpr Duration backup_heartbeat_interval = seconds(5);

bool is_backup_off(const raft::Membership& membership) { return membership.settings.backup_to == "off"; }

}  // namespace

std::string BackupRecord::next_place() const {
  const raft::Membership& membership = context_.core.membership();
  if (is_backup_off(membership)) return {};
  const auto& status = context_.backup_status;
  if (!status || status->failing || status->first_millis == 0) return membership.timeline.backup_place;
  // A successor writes to LOCATION/timeline-ID, and a restore starts from LOCATION.
  const std::string own = "/timeline-" + to_string(membership.timeline.id);
  return status->place.ends_with(own) ? status->place.substr(0, status->place.size() - own.size()) : status->place;
}

bool BackupRecord::lacks_backup() const {
  const raft::Membership& membership = context_.core.membership();
  return context_.core.is_leader() && !context_.backup_status && !membership.timeline.backup_place.empty() &&
         !is_backup_off(membership);
}

std::string BackupRecord::problem() const {
  return "the cluster had a backup in " + context_.core.membership().timeline.backup_place + ", but the leader " +
         context_.config.name +
         " keeps none; start every member with --backup-to, or set backup-to in the cluster settings; to do without a backup, "
         "set backup-to = \"off\" there";
}

void BackupRecord::tick() {
  send_heartbeat();
  if (!lacks_backup()) {
    lacking_since_.reset();
    missing_ = false;
    return;
  }
  if (!lacking_since_) lacking_since_ = context_.now;
  if (missing_ || context_.now - *lacking_since_ < first_backup_report_within) return;
  missing_ = true;
  context_.log.warning("the cluster has lost its backup", {{"why", problem()}});
}

/// While the backup names a successor of this cluster, as after a drill, the leader logs an entry every few seconds. Even an idle
/// cluster's backup then shows that it has lived on, and no restore takes the other for its replacement.
void BackupRecord::send_heartbeat() {
  const auto& status = context_.backup_status;
  if (!status || !status->has_rival || !context_.core.is_leader() || context_.now < next_heartbeat_) return;
  next_heartbeat_ = context_.now + backup_heartbeat_interval;
  // This command changes nothing in any version.
  proposals_.submit({Identity::of_member(), context_.ports.batches.expire_leases({}), false, false, std::nullopt},
                    [](const Outcome&) {});
}

void BackupRecord::add_alarm(StatusReply& status) const {
  if (!missing_ || !lacks_backup()) return;
  status.alarms.emplace_back(name_of(AlarmId::backup_missing));
  status.backup = BackupStatus{.place = context_.core.membership().timeline.backup_place, .failing = true, .error = problem()};
}

}  // namespace conclave::engine
