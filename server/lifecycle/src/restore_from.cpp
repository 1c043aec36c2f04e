#include <algorithm>
#include <filesystem>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/location/location.hpp"
#include "conclave/location/mounts.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/etcd_source.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/restore/recovery.hpp"
#include "conclave/restore/sources.hpp"
#include "new_timeline.hpp"
#include "survey.hpp"

namespace conclave::lifecycle {
namespace {

bool is_snapshot_file(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored);
}

bool is_same_location(const std::string& one, const std::string& other) {
  const auto trimmed = [](const std::string& text) { return text.substr(0, text.find_last_not_of('/') + 1); };
  std::error_code ignored;
  return trimmed(one) == trimmed(other) || std::filesystem::equivalent(one, other, ignored);
}

/// The backup of the newest timeline at `location`.
Result<std::unique_ptr<location::Location>> open_newest(const std::string& location, const Options& options) {
  return location::newest_location(location, options.backup_endpoint).and_then([&](const std::string& newest) {
    return location::open_location(newest, options.backup_endpoint);
  });
}

/// How far that backup reaches; nothing: no cluster has written to `location`.
Result<std::optional<Index>> newest_index_in(const std::string& location, const Options& options) {
  const auto place = location::newest_location(location, options.backup_endpoint);
  if (!place) return fail(place.error());
  const auto store = location::open_location(*place, options.backup_endpoint);
  if (!store) return fail(store.error());
  auto newest = location::newest_index_in(**store);
  if (newest && !*newest && *place != location) return std::optional(Index());
  return newest;
}

/// Only the member that bootstraps needs to read the backup, so a member that cannot is no obstacle.
Index restorable_index(const Options& options) {
  if (options.restore_from.empty()) return {};
  if (restore::is_etcd_source(options.restore_from)) return restore::index_of_etcd(options.restore_from).value_or(Index());
  if (!is_snapshot_file(options.restore_from))
    return newest_index_in(options.restore_from, options).value_or(std::nullopt).value_or(Index());
  const auto labels = backup::read_labels(options.restore_from);
  return labels ? backup::totals_in(*labels).index : Index();
}

Result<restore::RestoredState> read_etcd_data(const Options& options, const backup::Key* key) {
  auto state = restore::state_of_etcd(options.restore_from, key);
  if (!state) return state;
  if (const auto fits = restore::check_quota(*state, options.quota_bytes); !fits) return fail(fits.error());
  return state;
}

Result<restore::RestoredState> read_backup(const Options& options, const backup::Key* key) {
  if (restore::is_etcd_source(options.restore_from)) return read_etcd_data(options, key);
  if (is_snapshot_file(options.restore_from)) return restore::state_of_snapshot(options.restore_from, key);
  const auto store = open_newest(options.restore_from, options);
  if (!store) return fail(store.error());
  // Nobody reads a warning of an unattended start.
  const auto discontinued = restore::discontinuation_of(**store);
  if (!discontinued) return fail(discontinued.error());
  if (!discontinued->empty())
    return fail(Errc::invalid_argument, *discontinued + "; restore from the newest backup, or delete the file '" +
                                            std::string(backup::discontinued_name) + "' in this backup to use it anyway");
  return restore::state_at_location(**store, {}, {key});
}

void log_restored(const Options& options, const restore::RestoredState& state, LogSink& log) {
  const std::string time = state.millis ? backup::text_of_time(backup::TimeOfDay(milliseconds(*state.millis))) : "unknown";
  log.warning("founding the cluster from a backup", {{"from", options.restore_from},
                                                     {"revision", state.meta.revision.value()},
                                                     {"time", time},
                                                     {"cluster", to_string(state.cluster)},
                                                     {"timeline", to_string(state.timeline)}});
  for (const std::string& warning : state.warnings) log.warning("restore", {{"warning", warning}});
}

/// If the newest backup has the mark, the cluster that was restored from it never began its own. The same options would silently
/// bring back the old state.
std::string obstacle_to_restoring_again(const Options& options) {
  const auto store = open_newest(options.backup_to, options);
  const auto marks = store ? (*store)->list_files(location::restored_prefix) : fail(store.error());
  if (!marks) return "cannot read " + options.backup_to + ": " + marks.error().context;
  if (marks->empty()) return {};
  return (*store)->location() +
         " was restored before and lacks all later writes; set --restore-from to the restored cluster's own backup, or, if it had "
         "none, delete the file " +
         marks->front().name + " there";
}

Result<void> mark_as_restored(const Options& options, ClusterId cluster) {
  const auto store = open_newest(options.backup_to, options);
  if (!store) return fail(store.error());
  return (*store)->put(std::string(location::restored_prefix) + to_string(cluster), "A cluster was founded from this backup.\n");
}

}  // namespace

action::CheckBackup::Outcome check_backups(const Options& options, const action::CheckBackup& request) {
  if (options.mode != StartMode::members) {
    const auto is_used = holds_backup(options.backup_to, options.backup_endpoint);
    if (!is_used.value_or(request.needs_answer)) return {};
    return {options.backup_to +
            " holds the backup of a cluster, so this member founds no new one; start the members that have data, "
            "or run `conclavectl recover` to go on from the backup; to start an empty cluster, set --backup-to "
            "to an empty location"};
  }
  if (const auto responds = check_responds(options.backup_to); !responds)
    return {"cannot check whether " + options.backup_to + " holds the backup of a cluster: " + responds.error().context};
  if (const auto responds = check_responds(options.restore_from); !responds) return {responds.error().context};
  action::CheckBackup::Outcome check{{}, restorable_index(options)};
  if (options.backup_to.empty()) return check;
  if (const std::string why = location::why_unmounted(options.backup_to); !why.empty())
    return {"cannot check whether " + options.backup_to + " holds the backup of a cluster: " + why};
  if (is_same_location(options.backup_to, options.restore_from)) return {obstacle_to_restoring_again(options), check.restorable};
  const auto newest = newest_index_in(options.backup_to, options);
  if (!newest) {
    check.obstacle = "cannot check whether " + options.backup_to + " holds the backup of a cluster: " + newest.error().context;
  } else if (*newest) {
    check.obstacle =
        options.backup_to +
        " holds the backup of a cluster; to restore it, run `conclavectl recover` or start every member with --restore-from " +
        options.backup_to + "; for a drill, or to start an empty cluster, set --backup-to to an empty location";
    if (!options.restore_from.empty()) check.obstacle = "--restore-from names " + options.restore_from + ", but " + check.obstacle;
  }
  return check;
}

Result<void> bootstrap_from_backup(const Options& options, const start::Found& step, LogSink& log) {
  std::unique_ptr<backup::Key> key;
  if (!options.backup_key_file.empty()) {
    auto read = backup::read_key_file(options.backup_key_file);
    if (!read) return fail(read.error());
    key = std::move(*read);
  }
  auto state = read_backup(options, key.get());
  if (!state) {
    if (restore::is_etcd_source(options.restore_from)) return fail(state.error());
    return fail(state.error().code, state.error().context + " (conclave-restore reads the same source, and has more options)");
  }
  if (state->meta.applied < step.backup_index) {
    return fail(Errc::invalid_argument,
                "the backup ends at log entry " + to_string(state->meta.applied) + " on this machine, but reaches entry " +
                    to_string(step.backup_index) + " on " + step.backup_seen_by +
                    "; if each machine has its own backup, replace this one with that of " + step.backup_seen_by);
  }
  log_restored(options, *state, log);
  auto cluster =
      restore::plan_restore(std::move(*state), options.cluster_token, options.initial_cluster, step.cluster, step.membership);
  if (!cluster) return fail(cluster.error());
  // So that the alarm backup-missing is raised if the location was only in the settings, which a restore does not bring back.
  if (!is_snapshot_file(options.restore_from) && !restore::is_etcd_source(options.restore_from))
    cluster->membership.timeline.backup_place = options.backup_to.empty() ? options.restore_from : options.backup_to;
  if (auto written = restore::write_member(*cluster, options.name, options.data_dir, log); !written) return written;
  if (!is_same_location(options.backup_to, options.restore_from)) return {};
  if (const auto marked = mark_as_restored(options, step.cluster); !marked)
    log.warning(
        "restore",
        {{"warning",
          "cannot mark the backup as restored; remove --restore-from, or the old state is restored again if all data is lost: " +
              marked.error().context}});
  return {};
}

}  // namespace conclave::lifecycle
