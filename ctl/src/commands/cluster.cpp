#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>
#include <memory>

#include "commands.hpp"
#include "conclave/base/alarms.hpp"
#include "members.hpp"
#include "print.hpp"
#include "txn_input.hpp"

namespace conclave::ctl {
namespace {

int run_compact(Session& session, std::uint64_t revision) {
  const auto answer = session.client().compact(Revision(revision), session.call());
  if (!answer) return report(answer.error());
  if (session.json())
    print_json({{"header", to_json(answer->header)}, {"compacted", answer->revision.value()}});
  else
    std::printf("compacted revision %s\n", to_string(answer->revision).c_str());
  return exit_ok;
}

/// Asks every endpoint by itself; those that do not answer are told of on standard error and make the exit code 1.
template <class T, class Ask, class Use>
int for_each_endpoint(Session& session, const std::vector<std::string>& endpoints, Ask ask, Use use) {
  int code = exit_ok;
  for (const std::string& endpoint : endpoints) {
    auto client = session.client_of(endpoint);
    if (!client) return report(client.error());
    const Result<Answer<T>> answer = ask(*client, endpoint);
    if (answer) {
      use(endpoint, *answer);
      continue;
    }
    code = report({answer.error().code, endpoint + ": " + answer.error().context});
  }
  return code;
}

/// What the endpoints say of themselves and of each other.
struct StatusReport {
  std::vector<std::pair<std::string, Status>> answers;  ///< with their endpoints
  std::map<MemberId, Member> members;
  std::optional<Status> serving;  ///< of the member that serves a client with --zone

  [[nodiscard]] std::string zone_of(MemberId id) const { return members.contains(id) ? members.at(id).zone : std::string(); }
  [[nodiscard]] std::string name_of(MemberId id) const {
    for (const auto& [endpoint, status] : answers)
      if (status.member == id && !id.is_zero()) return status.name;
    return members.contains(id) ? members.at(id).name : to_string(id);
  }
};

/// Only a leader has a step, and a member that serves nothing but its status: it joins, loads a snapshot, or has lost its log.
bool serves_only_status(const Status& status) { return !status.step.empty() && status.leader != status.member; }

/// A member lists the others without a quorum, but not without a user if access control is on. Then zones stay unknown, and the
/// leader has a name only if it is among the endpoints. The leader's list is the newest.
void learn_members(const Session& session, Client& client, const Status& status, StatusReport& all) {
  if (serves_only_status(status) || (all.members.contains(status.member) && status.leader != status.member)) return;
  if (const auto list = client.members(session.call()))
    for (const Member& member : list->members) all.members[member.id] = member;
}

/// A login may need a quorum, and the status matters most when there is none. A member without a leader, or one that takes no login
/// yet, is therefore asked again without the user.
Result<Answer<Status>> ask_status(const Session& session, Client& client, const std::string& endpoint, StatusReport& all) {
  auto status = client.status(session.call());
  if (status) learn_members(session, client, *status, all);
  if (status || session.flags().user.empty() || status.error().code == Errc::unauthenticated) return status;
  auto anonymous = session.anonymous_client_of(endpoint);
  if (!anonymous) return status;
  // The endpoint may simply be down, and has had a whole timeout already.
  auto own = anonymous->status({std::min<std::chrono::milliseconds>(session.timeout(), std::chrono::seconds(2)), {}});
  if (own && (own->leader.is_zero() || serves_only_status(*own))) return own;
  return status;
}

Json status_json(const StatusReport& all, const std::string& endpoint, const Status& status) {
  Json json{{"endpoint", endpoint},
            {"name", status.name},
            {"member_id", status.member.value()},
            {"role", status.role},
            {"term", status.term.value()},
            {"index", status.index.value()},
            {"applied", status.applied.value()},
            {"revision", status.revision.value()},
            {"db_size", status.db_size},
            {"leader", status.leader.value()},
            {"cluster_id", status.cluster.value()},
            {"timeline_id", status.timeline.value()},
            {"committed", status.committed.value()},
            {"durable", status.durable.value()},
            {"compacted", status.compacted.value()},
            {"data_bytes", status.data_bytes},
            {"keys", status.key_count},
            {"leases", status.lease_count},
            {"watches", status.watch_count},
            {"connections", status.connection_count},
            {"version", status.version},
            {"machine_version", status.machine_version},
            {"alarms", status.alarms},
            {"step", status.step},
            {"zone", all.zone_of(status.member)}};
  if (all.members.contains(status.member)) json["kind"] = member_kind(all.members.at(status.member));
  if (all.serving) json["serves"] = all.serving->member == status.member;
  if (status.backup && status.backup->failing) json["backup_error"] = status.backup->error;
  if (status.backup && !status.backup->warning.empty()) json["backup_warning"] = status.backup->warning;
  return json;
}

void print_status_table(const StatusReport& all) {
  const bool with_zones = std::ranges::any_of(all.members, [](const auto& member) { return !member.second.zone.empty(); });
  std::vector<std::vector<std::string>> rows = {
      {"ENDPOINT", "NAME", "MEMBER", "ROLE", "TERM", "INDEX", "APPLIED", "REVISION", "DB SIZE", "LEADER"}};
  if (with_zones) rows.back().emplace_back("ZONE");
  rows.back().emplace_back("ALARMS");
  for (const auto& [endpoint, status] : all.answers) {
    rows.push_back({endpoint, status.name, to_string(status.member), status.role, to_string(status.term), to_string(status.index),
                    to_string(status.applied), to_string(status.revision), std::to_string(status.db_size),
                    all.name_of(status.leader)});
    const std::string zone = all.zone_of(status.member);
    if (with_zones) rows.back().push_back(zone.empty() ? "-" : zone);
    rows.back().push_back(absl::StrJoin(status.alarms, ","));
  }
  print_table(rows);
}

std::string no_leader_note(const StatusReport& all) {
  std::vector<std::string> voters;
  for (const auto& [id, member] : all.members)
    if (member.voter) voters.push_back(member.name);
  std::ranges::sort(voters);
  const std::string quorum = voters.empty() ? "a majority of the voters"
                                            : std::to_string(voters.size() / 2 + 1) + " of the voters " + absl::StrJoin(voters, ", ");
  return "no leader: writes and linearizable reads need a quorum, which is " + quorum +
         "; start the voters that are down, or if they are lost for good, run `conclavectl doctor`";
}

/// The lines below the table.
std::vector<std::string> status_notes(const StatusReport& all, const std::string& zone) {
  std::vector<std::string> notes;
  for (const auto& [endpoint, status] : all.answers) {
    if (!status.step.empty()) notes.push_back(status.step);
    for (const AlarmId alarm : {AlarmId::split_cluster, AlarmId::data_lost}) {
      const std::string note = std::string(conclave::name_of(alarm)) + ": run `conclavectl doctor`";
      if (is_raised(alarm, status.alarms) && std::ranges::count(notes, note) == 0) notes.push_back(note);
    }
    if (status.backup && status.backup->failing) notes.push_back("backup fails: " + status.backup->error);
    if (status.backup && !status.backup->warning.empty()) notes.push_back("backup warning: " + status.backup->warning);
    if (!status.backup && is_raised(AlarmId::backup_missing, status.alarms))
      notes.emplace_back("backup-missing: the cluster had a backup, and its leader keeps none; run `conclavectl backup status` as root");
    if (is_raised(AlarmId::zone_at_risk, status.alarms))
      notes.emplace_back("zone-at-risk: the cluster would not survive the loss of a zone; run voters or spares in three zones");
  }
  const std::string page = "docs/operate/alarms.md";
  std::error_code ignored;
  const auto prefix = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path().parent_path();
  const std::string installed = prefix / "share/doc/conclave-client" / page;
  const std::string remedy = "remedy: " + (std::filesystem::exists(installed, ignored) ? installed : page) + "#";
  for (const auto& [endpoint, status] : all.answers) {
    for (const std::string& alarm : status.alarms)
      if (std::string note = remedy + alarm; std::ranges::count(notes, note) == 0) notes.push_back(std::move(note));
  }
  if (std::ranges::all_of(all.answers, [](const auto& answer) { return answer.second.leader.is_zero(); }))
    notes.push_back(no_leader_note(all));
  if (all.serving) {
    const char* const place = all.zone_of(all.serving->member) == zone ? "" : ", which is not in that zone";
    notes.push_back("clients of zone " + zone + " are served by " + all.serving->name + place);
  }
  return notes;
}

Result<std::vector<std::string>> client_addresses(Session& session) {
  auto list = session.client().members(session.call());
  if (!list) return fail(list.error());
  std::ranges::sort(list->members, {}, &Member::name);
  std::vector<std::string> addresses;
  for (const Member& member : list->members)
    if (!member.client_address.empty()) addresses.push_back(member.client_address);
  if (addresses.empty()) return fail(Errc::no_leader, "no member has announced its client address yet; leave out --cluster");
  return addresses;
}

int run_status(Session& session, bool whole_cluster) {
  const Result<std::vector<std::string>> endpoints = whole_cluster ? client_addresses(session) : session.endpoints();
  if (!endpoints) return report(endpoints.error());
  StatusReport all;
  const int code = for_each_endpoint<Status>(
      session, *endpoints,
      [&](Client& client, const std::string& endpoint) { return ask_status(session, client, endpoint, all); },
      [&](const std::string& endpoint, const Status& status) { all.answers.emplace_back(endpoint, status); });
  if (!session.flags().zone.empty() && !all.answers.empty()) {
    if (const auto status = session.client().status(session.call())) all.serving = static_cast<const Status&>(*status);
  }
  if (session.json()) {
    Json list = Json::array();
    for (const auto& [endpoint, status] : all.answers) list.push_back(status_json(all, endpoint, status));
    print_json(list);
  } else if (!all.answers.empty()) {
    print_status_table(all);
    for (const std::string& note : status_notes(all, session.flags().zone)) std::puts(note.c_str());
  }
  return code;
}

int run_hash(Session& session) {
  Json list = Json::array();
  std::vector<std::vector<std::string>> rows = {{"ENDPOINT", "APPLIED", "REVISION", "HASH"}};
  const int code = for_each_endpoint<StateHash>(
      session, session.endpoints(), [&](Client& client, const std::string&) { return client.hash(session.call()); },
      [&](const std::string& endpoint, const Answer<StateHash>& hash) {
        list.push_back(
            {{"endpoint", endpoint}, {"applied", hash.applied.value()}, {"revision", hash.revision.value()}, {"hash", hash.hash}});
        rows.push_back({endpoint, to_string(hash.applied), to_string(hash.revision), std::to_string(hash.hash)});
      });
  if (session.json())
    print_json(list);
  else if (rows.size() > 1)
    print_table(rows);
  return code;
}

/// By id or by name; nothing: the most caught-up other voter.
int run_move_leader(Session& session, const std::string& target) {
  MemberId to;
  if (!target.empty()) {
    const auto members = session.client().members(session.call());
    if (!members) return report(members.error());
    const auto found = std::find_if(members->members.begin(), members->members.end(),
                                    [&](const Member& member) { return member.name == target || to_string(member.id) == target; });
    if (found == members->members.end()) return usage_error("no member has the name or id '" + target + "'; see `conclavectl member list`");
    to = found->id;
  }
  const auto moved = session.client().move_leader(to, session.call());
  if (!moved) return report(moved.error());
  if (session.json())
    print_json(Json::object());
  else
    std::puts("leadership moved");
  return exit_ok;
}

}  // namespace

void add_cluster(CLI::App& app, Run& run) {
  auto revision = std::make_shared<std::uint64_t>(0);
  CLI::App* compact = app.add_subcommand("compact", "Discard the key history before a revision");
  compact->add_option("REVISION", *revision, "Oldest revision to keep")->required();
  compact->alias("compaction");  // as etcdctl has it
  compact->callback([revision, &run] { run = [revision](Session& session) { return run_compact(session, *revision); }; });

  auto whole_cluster = std::make_shared<bool>(false);
  CLI::App* status = app.add_subcommand("status", "Show the role, Raft term, revision, size, zone and alarms of each endpoint");
  status->add_flag("--cluster", *whole_cluster, "Ask every member at its client address instead of the endpoints");
  status->callback([whole_cluster, &run] { run = [whole_cluster](Session& session) { return run_status(session, *whole_cluster); }; });
  app.add_subcommand("hash", "Print a hash of each endpoint's state, to compare members")->callback([&run] { run = run_hash; });

  auto target = std::make_shared<std::string>();
  CLI::App* move = app.add_subcommand("move-leader", "Transfer leadership to another member");
  move->add_option("MEMBER", *target, "Name or ID of the new leader (default: the most up-to-date voter)");
  move->callback([target, &run] { run = [target](Session& session) { return run_move_leader(session, *target); }; });
}

}  // namespace conclave::ctl
