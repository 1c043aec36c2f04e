#include <algorithm>
#include <thread>

#include "conclave/base/alarms.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "doctor.hpp"
#include "other_members.hpp"

namespace conclave::lifecycle {
namespace {

/// The backup promises each write within a second.
constexpr Duration backup_lag_allowed = seconds(5);
/// A login takes seconds on a busy machine.
constexpr std::chrono::milliseconds rehearsal_request_timeout = seconds(15);

/// Does what the member would do with an empty directory, up to the request that changes something.
Result<void> rehearse_rejoin(const Options& options, const OwnView& view) {
  std::vector<std::string> endpoints;
  for (const PeerReport::Voter& voter : view.report.voters)
    if (voter.name != view.self.name && !voter.client_address.empty()) endpoints.push_back(voter.client_address);
  if (endpoints.empty()) return {};
  if (other_members(view.self, options.initial_cluster).empty())
    return fail(Errc::invalid_argument, "its --members names no other member");
  auto client = join_client(options, endpoints);
  const auto members = client ? client->members({rehearsal_request_timeout}) : fail(client.error());
  if (members && !members->cluster_token.empty()) return {};
  const bool lacks_rights =
      members || members.error().code == Errc::permission_denied || members.error().code == Errc::unauthenticated;
  if (!members && members.error().code == Errc::unauthenticated && !options.root_password_file.empty() &&
      options.join_password_file == options.root_password_file)
    return fail(Errc::permission_denied, "it would ask the others as root, with the password in " + options.root_password_file +
                                             ", and gets: " + members.error().message());
  return fail(Errc::permission_denied,
              "it would ask the others as a client, with its --cert-file and --trusted-ca-file, and " +
                  (members ? "lacks the role root" : "gets: " + members.error().message()) +
                  (lacks_rights ? "; check those, and set --join-user and --join-password-file to a user with the role root" : ""));
}

Result<void> await_backup(const OwnView& view, const uploader::Plan& plan, const backup::Key* key) {
  const Instant until = transport::Transport::clock() + backup_lag_allowed;
  for (;;) {
    const auto copies = restore::copies_in_backup(plan.to, plan.endpoint, key);
    if (!copies) return fail(copies.error());
    const bool is_own = !copies->empty() && is_same_history(copies->back(), view.report.copies.front());
    if (is_own && copies->back().index >= view.last_change) return {};
    if (transport::Transport::clock() >= until) {
      if (copies->empty()) return fail(Errc::timeout, plan.to + " holds no backup; check that all members share it");
      if (is_own) return fail(Errc::timeout, describe(copies->back()) + " lacks revision " + to_string(view.status->revision));
      return fail(Errc::already_exists, describe(copies->back()) +
                                            " is that of another cluster; to keep the present state, set backup-to to an empty "
                                            "location on every member, and restart them one at a time");
    }
    std::this_thread::sleep_for(milliseconds(200));
  }
}

/// Every member proves its way to the backup and its key. The leader reads all files back as it goes, so none is read again here.
Result<void> rehearse_restore(const Options& options, const OwnView& view, const uploader::Plan& plan) {
  if (plan.to.empty()) return fail(Errc::invalid_argument, "it has no backup; set --backup-to");
  if (plan.to != options.backup_to || plan.endpoint != options.backup_endpoint || plan.key_file != options.backup_key_file)
    return fail(Errc::invalid_argument, "only the cluster settings name the backup " + plan.to +
                                            " or its key, and they are lost with " +
                                            "the disks; put the same values into its options");
  const auto key = key_of(plan);
  if (!key) return fail(key.error());
  if (auto current = await_backup(view, plan, key->get()); !current) return current;
  if (const auto place = location::newest_location(plan.to, plan.endpoint); !place) return fail(place.error());
  const auto& backup = view.status->backup;
  if (view.report.leads && backup && backup->failing) return fail(Errc::io_error, backup->error);
  return {};
}

/// Only the leader writes to the backup, so a read-only mount or credential would otherwise show only after an election.
/// The location must be known to hold this cluster's backup.
Result<void> rehearse_upload(const Options& options, const OwnView& view) {
  if (std::ranges::count(view.membership.settings.replica_members, view.self.name) != 0) return {};  // it is never elected
  const auto place = location::newest_location(options.backup_to, options.backup_endpoint);
  const auto store = place ? location::open_location(*place, options.backup_endpoint) : fail(place.error());
  if (!store) return fail(store.error());
  const std::string name = "write-check-" + to_string(view.self.incarnation);
  if (auto written = (*store)->put(name, "Written by conclavectl doctor. It can be deleted.\n"); !written) return written;
  // A location that forbids deletion still keeps a sound backup, and the next check reuses the name.
  static_cast<void>((*store)->remove(name));
  return {};
}

}  // namespace

Rehearsal rehearse(const Options& options, const OwnView& view) {
  const std::string& name = view.self.name;
  Rehearsal found;
  std::vector<std::string>& problems = found.problems;
  // The options decide what an empty directory does.
  found.needs_replace = options.mode != StartMode::members;
  if (const auto rejoins = found.needs_replace ? Result<void>() : rehearse_rejoin(options, view); !rejoins)
    problems.push_back(name + " could not rejoin by itself after the loss of its disk: " + rejoins.error().context);
  const uploader::Plan plan =
      uploader::plan_with(view.membership.settings, {options.backup_to, options.backup_endpoint, options.backup_key_file});
  const auto restores = rehearse_restore(options, view, plan);
  if (!restores)
    problems.push_back(name + " could not restore the current revision after the loss of all disks: " + restores.error().context);
  else if (const auto uploads = rehearse_upload(options, view); !uploads)
    problems.push_back(name + " could not write the backup as the leader: " + uploads.error().context +
                       "; give it write access to " + options.backup_to);
  if (plan.to.empty()) found.risks["no-backup"] = problems.back();
  const auto& backup = view.status->backup;
  const bool follows = !view.status->leader.is_zero() && view.status->leader != view.status->member;
  found.unfinished = restores && !follows && !(backup && backup->verified);
  if (found.unfinished)
    problems.push_back(name + " has not finished reading the backup back; run the doctor again later, or with a longer --timeout");
  // The leader records the address that it heard last, and cannot tell a member from a copy of its directory.
  const auto own = std::ranges::find(view.membership.members, view.self.incarnation, &raft::Member::incarnation);
  if (own != view.membership.members.end() && !own->client_address.empty() && own->client_address != options.advertise_client)
    problems.push_back(name + " serves at " + options.advertise_client + ", but the cluster sends its clients to " +
                       own->client_address + "; stop the clone of " + name + " there, delete the clone's data, and restart " +
                       name);
  if (view.http_at_limit)
    problems.push_back(name + " has reached its limit of HTTP connections, and refuses new watches and waits; " +
                       "`conclavectl clients` shows who holds them");
  for (const std::string& alarm : view.status->alarms) {
    if (alarm == name_of(AlarmId::data_lost)) continue;
    std::string& problem = problems.emplace_back(name).append(" has the alarm ").append(alarm);
    if (alarm == name_of(AlarmId::disk_damaged)) problem.append(": ").append(view.scrub.problem);
    if (const Alarm* known = find_alarm(alarm); known != nullptr && !known->remedy.empty())
      problem.append(": ").append(known->remedy);
    if (alarm == name_of(AlarmId::zone_at_risk)) found.risks[alarm] = problem;
    if (alarm.starts_with("backup-") && backup && backup->failing) problem.append(": ").append(backup->error);
  }
  return found;
}

}  // namespace conclave::lifecycle
