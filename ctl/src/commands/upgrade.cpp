#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <sstream>

#include "commands.hpp"
#include "print.hpp"
#include "server_program.hpp"

namespace conclave::ctl {
namespace {

/// What the first release knows, which cannot say so.
constexpr std::uint64_t first_machine_version = 1;

/// The newest machine version that a conclaved knows.
Result<std::uint64_t> machine_version_of(const std::string& program) {
  if (const auto version = output_of({program, "--version"}); !version || !version->starts_with("conclaved "))
    return fail(Errc::invalid_argument, program + " is no conclaved");
  const auto formats = output_of({program, "--formats"});
  if (!formats) return first_machine_version;
  std::istringstream lines(*formats);
  std::uint64_t version = 0;
  for (std::string name; lines >> name >> version;)
    if (name == "machine-version") return version;
  return fail(Errc::malformed, program + " --formats does not tell the machine version");
}

/// Every member as it is, or empty where it does not answer.
using Statuses = std::map<std::string, std::optional<Status>>;

Result<Statuses> ask_all(Session& session) {
  const auto members = session.client().members(session.call());
  if (!members) return fail(members.error());
  Statuses all;
  for (const Member& member : members->members) {
    auto client = session.client_of(member.client_address);
    if (!client) return fail(client.error());
    const auto status = client->status(session.call());
    all[member.name] = status ? std::optional<Status>(*status) : std::nullopt;
  }
  return all;
}

/// Why the program may not be started yet, or never; empty: it may.
std::string hindrance(const Statuses& all, std::uint64_t in_force, std::uint64_t known) {
  if (known < in_force) {
    return "the cluster follows machine version " + std::to_string(in_force) + ", and this program knows " + std::to_string(known) +
           ": it would stop when it reads the log";
  }
  for (const auto& [name, status] : all) {
    if (!status) return name + " does not answer; start it before you stop another member";
    for (const std::string& alarm : status->alarms)
      if (alarm.starts_with("disk") || alarm == "memory-low" || alarm == "member-down") return name + " has the alarm " + alarm;
  }
  return {};
}

int run_upgrade_check(Session& session, const std::string& program) {
  const auto known = machine_version_of(program.empty() ? path_of_conclaved() : program);
  if (!known) return usage_error(known.error().context);
  const auto all = ask_all(session);
  if (!all) return report(all.error());
  std::uint64_t in_force = 0;
  for (const auto& [name, status] : *all)
    if (status) in_force = std::max(in_force, status->machine_version);
  const std::string why = hindrance(*all, in_force, *known);
  const std::string then = *known > in_force ? "when every member has it, machine version " + std::to_string(*known) +
                                                   " comes into force instead of " + std::to_string(in_force) +
                                                   ", and there is no way back to an older program"
                                             : "the rules stay as they are, and so does the way back";
  if (session.json()) {
    print_json({{"may_start", why.empty()}, {"why_not", why}, {"machine_version", in_force}, {"knows", *known}});
  } else {
    std::puts(why.empty() ? "yes: one member at a time, followers first" : ("no: " + why).c_str());
    if (why.empty()) std::puts(then.c_str());
  }
  return why.empty() ? exit_ok : exit_condition;
}

}  // namespace

void add_upgrade(CLI::App& app, Run& run) {
  CLI::App* upgrade = app.add_subcommand("upgrade", "Other versions of conclaved");
  upgrade->require_subcommand(1);
  auto program = std::make_shared<std::string>();
  CLI::App* check =
      upgrade->add_subcommand("check", "Say whether members may be started with another conclaved; ends with 3 if not");
  check->add_option("--program", *program, "its path; the one that is installed with conclavectl if it is left out");
  check->callback([program, &run] { run = [program](Session& session) { return run_upgrade_check(session, *program); }; });
}

}  // namespace conclave::ctl
