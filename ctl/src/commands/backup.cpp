#include <algorithm>
#include <cstdio>
#include <optional>

#include "commands.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/alarms.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

constexpr int exit_unhealthy = exit_condition;

Result<Status> status_at(Session& session, const std::string& endpoint) {
  auto client = session.client_of(endpoint);
  if (!client) return fail(client.error());
  const auto status = client->status(session.call());
  if (!status) return fail(status.error().code, endpoint + ": " + status.error().context);
  return Status(*status);
}

/// Only the leader reports the backup status, and the leader need not be among the endpoints.
Result<Status> status_of_leader(Session& session) {
  const auto any = session.client().status(session.call());
  if (!any) return fail(any.error());
  if (any->role == "leader") return Status(*any);
  // The endpoints come first: the leader's advertised address may not be reachable from here.
  for (const std::string& endpoint : session.endpoints())
    if (auto status = status_at(session, endpoint); status && status->role == "leader") return status;
  const auto members = session.client().members(session.call());
  if (!members) return fail(members.error());
  const auto leader = std::ranges::find(members->members, any->leader, &Member::id);
  if (leader != members->members.end() && !leader->client_address.empty()) {
    if (auto status = status_at(session, leader->client_address); !status || status->role == "leader") return status;
  }
  return fail(Errc::no_leader, "cannot get the backup status: the cluster has no leader; see `conclavectl status`");
}

std::string backup_time(std::int64_t millis) { return backup::text_of_time(backup::TimeOfDay(milliseconds(millis))); }
Json backup_time_json(std::int64_t millis) { return millis == 0 ? Json() : Json(backup_time(millis)); }

/// Empty if the backup is healthy.
std::string backup_problem(const Status& leader) {
  const bool alarm = is_raised(AlarmId::backup_behind, leader.alarms);
  if (!leader.backup) {
    return "the leader " + leader.name + " reports no backup: backup-to is not set, or the user lacks the root role";
  }
  if (leader.backup->failing) return leader.backup->error;
  if (alarm)
    return "writes of the last " + duration_text(std::chrono::floor<seconds>(leader.backup_behind)) + " are not in the backup";
  if (leader.backup->first_millis == 0)
    return "the leader is still writing a snapshot or checking the backup location; retry later";
  return {};
}

void print_backup_json(const Status& leader, const std::string& problem) {
  Json json{{"healthy", problem.empty()}, {"problem", problem}, {"leader", leader.name}};
  if (const auto& backup = leader.backup) {
    json.update(Json{{"place", backup->place},
                     {"first_time", backup_time_json(backup->first_millis)},
                     {"first_revision", backup->first_revision.value()},
                     {"last_time", backup_time_json(backup->last_millis)},
                     {"last_revision", backup->last_revision.value()},
                     {"lag_seconds", std::chrono::duration<double>(leader.backup_behind).count()},
                     {"bytes", backup->bytes},
                     {"files", backup->files},
                     {"checked_time", backup_time_json(backup->checked_millis)},
                     {"key_name", backup->key},
                     {"last_error", backup->error},
                     {"last_error_time", backup_time_json(backup->error_millis)},
                     {"warning", backup->warning}});
  }
  print_json(json);
}

void print_backup_text(const Status& leader, const std::string& problem) {
  const auto line = [](const char* name, const std::string& value) { std::printf("%-12s %s\n", name, value.c_str()); };
  line("health:", problem.empty() ? "ok" : "UNHEALTHY: " + problem);
  if (!leader.backup) return;
  const BackupStatus& backup = *leader.backup;
  const auto moment = [](std::int64_t millis, Revision revision) {
    return backup_time(millis) + " (revision " + to_string(revision) + ")";
  };
  line("place:", backup.place);
  line("leader:", leader.name);
  if (is_raised(AlarmId::backup_missing, leader.alarms)) return;
  line("restorable:", backup.first_millis == 0 ? "not confirmed"
                                               : moment(backup.first_millis, backup.first_revision) + " to " +
                                                     moment(backup.last_millis, backup.last_revision));
  line("lag:", duration_text(leader.backup_behind));
  line("size:", std::to_string(backup.bytes) + " bytes in " + std::to_string(backup.files) + " files");
  line("checked:", backup.checked_millis == 0 ? "never" : backup_time(backup.checked_millis));
  line("encrypted:", backup.key.empty() ? "no" : "with the key " + backup.key);
  line("last error:", backup.error.empty() ? "none" : backup_time(backup.error_millis) + ": " + backup.error);
  if (!backup.warning.empty()) line("warning:", backup.warning);
}

int run_backup_status(Session& session) {
  const auto leader = status_of_leader(session);
  if (!leader) return report(leader.error());
  const std::string problem = backup_problem(*leader);
  (session.json() ? print_backup_json : print_backup_text)(*leader, problem);
  return problem.empty() ? exit_ok : exit_unhealthy;
}

}  // namespace

void add_backup(CLI::App& app, Run& run) {
  CLI::App* backup = app.add_subcommand("backup", "Inspect the continuous backup");
  backup->require_subcommand(1);
  backup
      ->add_subcommand("status",
                       "Show the backup's location, restorable period, lag, size and last error; exit with code 3 if it is "
                       "unhealthy")
      ->callback([&run] { run = run_backup_status; });
}

}  // namespace conclave::ctl
