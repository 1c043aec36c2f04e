#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "commands.hpp"
#include "conclave/base/alarms.hpp"
#include "conclave/program/member_probe.hpp"
#include "deadline.hpp"
#include "diagnosis.hpp"
#include "members.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

using program::ProbedMember;

/// Each side of a split serves linearizable reads of its own, and may not list the other side's members.
void check_one_timeline(const Session& session, std::vector<ProbedMember>& all) {
  std::vector<std::string> addresses = session.endpoints();
  for (const ProbedMember& one : all) {
    std::erase(addresses, one.endpoint);
    if (one.problem.empty()) addresses.push_back(one.endpoint);
  }
  // This has a timeout of its own, because a comparison that the deadline cut short would pass.
  const std::string split =
      advice::split_among(describe_members(session, addresses, std::min<milliseconds>(session.timeout() / 2, seconds(3))));
  for (ProbedMember& one : all)
    if (one.problem.empty() && !split.empty()) one.problem = split + "; run `conclavectl doctor`";
}

Result<std::vector<ProbedMember>> check_members(const Session& session, const Deadline& deadline) {
  auto client = session.another_client();
  if (!client) return fail(client.error());
  const auto list = program::current_members(*client, {deadline.for_request()});
  if (!list) return fail(list.error());
  std::vector<ProbedMember> all = program::probe_members(session.options(), list->members, deadline.for_request());
  for (ProbedMember& one : all)
    if (one.problem.empty() &&
        alarm_that(Alarm::blocks_writes | Alarm::stores_nothing | Alarm::stops_commits, one.alarms) != nullptr)
      one.problem = "an alarm blocks writes";
  check_one_timeline(session, all);
  for (const std::string& name : missing_members(*list)) all.push_back({{name, false, "it is declared but has not joined"}});
  std::ranges::sort(all, {}, &ProbedMember::name);
  return all;
}

bool are_healthy(const std::vector<ProbedMember>& all) {
  return std::ranges::all_of(all, [](const ProbedMember& one) { return one.problem.empty(); });
}

void print_health(const Session& session, const std::vector<ProbedMember>& all) {
  Json list = Json::array();
  for (const ProbedMember& one : all) {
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
