#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <string>
#include <vector>

#include "commands.hpp"
#include "deadline.hpp"
#include "members.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

struct MemberHealth {
  std::string name;
  std::string endpoint;
  std::string problem{};  ///< empty: it is healthy
  std::vector<std::string> alarms{};
};

/// A linearizable read that any user may make: it succeeds only at a member that has caught up with a leader that has a quorum.
Read health_read() { return Read{Read::LeaseList{LeaseId(), 1}}; }

bool blocks_writes(const std::string& alarm) {
  return alarm == "disk-full" || alarm == "disk-low" || alarm == "memory-low" || alarm == "quota";
}

/// Both requests leave at once, so that members that are down hold up the others for one timeout in all.
struct HealthProbe {
  Member member;
  Client client;
  std::future<Result<Reply>> read;
  std::future<Result<Reply>> status;
};

MemberHealth health_of(HealthProbe& probe) {
  MemberHealth health{probe.member.name, probe.member.client_address};
  const auto read = probe.read.get();
  const auto status = response_as<Status>(probe.status.get());
  if (status) health.alarms = status->alarms;
  if (!read || !status)
    health.problem = (read ? status.error() : read.error()).message();
  else if (status->member != probe.member.id)
    health.problem = "another member, " + status->name + ", responds at this address";
  else if (std::ranges::any_of(health.alarms, blocks_writes))
    health.problem = "an alarm blocks writes";
  return health;
}

Result<std::vector<MemberHealth>> check_members(const Session& session, const Deadline& deadline) {
  auto client = session.another_client();
  if (!client) return fail(client.error());
  // The read makes sure that the list is not that of a member which lags.
  if (const auto read = client->submit(health_read(), deadline.for_request()).get(); !read) return fail(read.error());
  const auto list = client->members({deadline.for_request()});
  if (!list) return fail(list.error());
  std::vector<MemberHealth> all;
  std::vector<HealthProbe> probes;
  for (const Member& member : list->members) {
    if (member.client_address.empty()) {
      all.push_back({member.name, "", "it was added but has not started"});
      continue;
    }
    auto one = session.client_of(member.client_address, true);
    if (!one) return fail(one.error());
    auto read = one->submit(health_read(), deadline.for_request());
    auto status = one->submit(Ask{Ask::Status{}}, deadline.for_request());
    probes.push_back({member, std::move(*one), std::move(read), std::move(status)});
  }
  for (HealthProbe& probe : probes) all.push_back(health_of(probe));
  for (const std::string& name : missing_members(*list)) all.push_back({name, "", "it is declared but has not joined"});
  std::ranges::sort(all, {}, &MemberHealth::name);
  return all;
}

bool are_healthy(const std::vector<MemberHealth>& all) {
  return std::ranges::all_of(all, [](const MemberHealth& one) { return one.problem.empty(); });
}

void print_health(const Session& session, const std::vector<MemberHealth>& all) {
  Json list = Json::array();
  for (const MemberHealth& one : all) {
    list.push_back({{"name", one.name},
                    {"endpoint", one.endpoint},
                    {"healthy", one.problem.empty()},
                    {"error", one.problem},
                    {"alarms", one.alarms}});
    std::string line = one.name + (one.problem.empty() ? " is healthy" : " is unhealthy: " + one.problem);
    if (!one.alarms.empty()) line += " (alarms: " + absl::StrJoin(one.alarms, ", ") + ")";
    if (!session.json()) std::puts(line.c_str());
  }
  if (session.json()) print_json(list);
}

int run_health(Session& session) {
  static_cast<void>(session.client());  // wrong options are no reason to try again
  const Deadline deadline(session.timeout());
  auto all = check_members(session, deadline);
  while (!(all && are_healthy(*all)) && deadline.pause_for_next_round()) all = check_members(session, deadline);
  if (!all) return report(all.error());
  print_health(session, *all);
  if (are_healthy(*all)) return exit_ok;
  program::print_error("conclavectl", "the cluster is unhealthy");
  return exit_error;
}

}  // namespace

void add_health(CLI::App& app, Run& run) {
  app.add_subcommand("health", "Wait up to --timeout until every member serves linearizable reads; exit with code 1 if not")
      ->callback([&run] { run = run_health; });
}

}  // namespace conclave::ctl
