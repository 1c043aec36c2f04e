#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>

#include "commands.hpp"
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
int for_each_endpoint(Session& session, Ask ask, Use use) {
  int code = exit_ok;
  for (const std::string& endpoint : session.endpoints()) {
    auto client = session.client_of(endpoint);
    if (!client) return report(client.error());
    const Result<Answer<T>> answer = ask(*client);
    if (answer) {
      use(endpoint, *answer);
      continue;
    }
    code = report({answer.error().code, endpoint + ": " + answer.error().context});
  }
  return code;
}

/// Member names by decimal ID.
using MemberNames = std::map<std::string, std::string>;

/// A member lists the others without a quorum, but not without a user if access control is on. Then the leader has a name only if
/// it is among the endpoints.
void learn_names(const Session& session, Client& client, const Status& status, MemberNames& names) {
  if (!status.member.is_zero()) names[to_string(status.member)] = status.name;
  if (status.leader.is_zero() || names.contains(to_string(status.leader))) return;
  if (const auto list = client.members(session.call()))
    for (const Member& member : list->members) names[to_string(member.id)] = member.name;
}

int run_status(Session& session) {
  MemberNames names;
  Json list = Json::array();
  std::vector<std::string> steps;
  std::vector<std::vector<std::string>> rows = {
      {"ENDPOINT", "NAME", "MEMBER", "ROLE", "TERM", "INDEX", "APPLIED", "REVISION", "DB SIZE", "LEADER", "ALARMS"}};
  const int code = for_each_endpoint<Status>(
      session,
      [&](Client& client) {
        auto status = client.status(session.call());
        if (status && !session.json()) learn_names(session, client, *status, names);
        return status;
      },
      [&](const std::string& endpoint, const Answer<Status>& status) {
        list.push_back({{"endpoint", endpoint},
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
                        {"step", status.step}});
        if (!status.step.empty()) steps.push_back(status.step);
        if (status.backup && status.backup->failing) {
          list.back()["backup_error"] = status.backup->error;
          steps.push_back("backup fails: " + status.backup->error);
        }
        if (status.backup && !status.backup->warning.empty()) {
          list.back()["backup_warning"] = status.backup->warning;
          steps.push_back("backup warning: " + status.backup->warning);
        }
        rows.push_back({endpoint, status.name, to_string(status.member), status.role, to_string(status.term),
                        to_string(status.index), to_string(status.applied), to_string(status.revision),
                        std::to_string(status.db_size), to_string(status.leader), absl::StrJoin(status.alarms, ",")});
      });
  // Only now are all names known: the leader may be the last endpoint.
  constexpr std::size_t leader_column = 9;
  for (auto& row : rows)
    if (const auto name = names.find(row[leader_column]); name != names.end()) row[leader_column] = name->second;
  if (session.json())
    print_json(list);
  else if (rows.size() > 1)
    print_table(rows);
  if (!session.json())
    for (const std::string& step : steps) std::puts(step.c_str());
  return code;
}

int run_hash(Session& session) {
  Json list = Json::array();
  std::vector<std::vector<std::string>> rows = {{"ENDPOINT", "APPLIED", "REVISION", "HASH"}};
  const int code = for_each_endpoint<StateHash>(
      session, [&](Client& client) { return client.hash(session.call()); },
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

  app.add_subcommand("status", "Show the role, Raft term, revision, size and alarms of each endpoint")->callback([&run] {
    run = run_status;
  });
  app.add_subcommand("hash", "Print a hash of each endpoint's state, to compare members")->callback([&run] { run = run_hash; });

  auto target = std::make_shared<std::string>();
  CLI::App* move = app.add_subcommand("move-leader", "Transfer leadership to another member");
  move->add_option("MEMBER", *target, "Name or ID of the new leader (default: the most up-to-date voter)");
  move->callback([target, &run] { run = [target](Session& session) { return run_move_leader(session, *target); }; });
}

}  // namespace conclave::ctl
