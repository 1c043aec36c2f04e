#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <sstream>

#include "commands.hpp"
#include "conclave/program/member_probe.hpp"
#include "conclave/program/process.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

/// The machine version of the first release, which has no --formats.
constexpr std::uint64_t first_machine_version = 1;
/// The machine version of 0.6.0. A cluster reaches it only when no member is left that this release would refuse.
constexpr std::uint64_t rolling_upgrade_since = 7;

/// Returns the standard output of `command`, or nullopt if it cannot be run or fails.
std::optional<std::string> output_of(std::vector<std::string> command) {
  auto ran = program::run({.command = std::move(command), .group = program::ProcessGroup::same}, {.capture_bytes_max = 1 << 20});
  return ran && ran->status == 0 ? std::optional(std::move(ran->output)) : std::nullopt;
}

/// The newest machine version that a conclaved binary supports.
Result<std::uint64_t> machine_version_of(const std::string& program) {
  if (const auto version = output_of({program, "--version"}); !version || !version->starts_with("conclaved "))
    return fail(Errc::invalid_argument, program + " cannot be run or is not a conclaved binary; check --program");
  const auto formats = output_of({program, "--formats"});
  if (!formats) return first_machine_version;
  std::istringstream lines(*formats);
  std::uint64_t version = 0;
  for (std::string name; lines >> name >> version;)
    if (name == "machine-version") return version;
  return fail(Errc::malformed, program + " --formats did not print a machine version; check --program");
}

/// Returns why members must not be restarted with the new binary, or an empty string.
std::string upgrade_obstacle(const std::vector<program::ProbedMember>& all, std::uint64_t current, std::uint64_t supported) {
  if (supported < current) {
    return "the cluster is at machine version " + std::to_string(current) + ", but this binary supports only version " +
           std::to_string(supported) + " and cannot read the cluster's Raft log; use a newer binary";
  }
  if (current != 0 && current < rolling_upgrade_since) {  // zero: no member has responded
    return "the cluster is at machine version " + std::to_string(current) +
           ", so it may have members older than 0.6.0; upgrade every member to 0.6.0 first, and start or remove any that does not "
           "run; or stop all members and upgrade them together";
  }
  const std::vector<MemberHealth> members(all.begin(), all.end());
  DowntimeVerdict verdict = may_stop(members, {});
  for (const MemberHealth& member : members)
    if (verdict) verdict = may_stop(members, {member.name});
  if (!verdict) return verdict.objection + "; resolve that before you stop a member";
  return {};
}

int run_upgrade_check(Session& session, const std::string& program) {
  const auto supported = machine_version_of(program.empty() ? path_of_conclaved() : program);
  if (!supported) return usage_error(supported.error().context);
  const auto list = session.client().members(session.call());
  if (!list) return report(list.error());
  const auto all = program::probe_for_downtime(session.options(), list->members, session.timeout());
  std::uint64_t current = 0;
  for (const program::ProbedMember& member : all) current = std::max(current, member.machine_version);
  const std::string why = upgrade_obstacle(all, current, *supported);
  const std::string then = *supported > current ? "once every member runs this binary, the cluster moves to machine version " +
                                                      std::to_string(*supported) + " from " + std::to_string(current) +
                                                      " and can no longer be downgraded"
                                                : "the machine version does not change, so a downgrade remains possible";
  if (session.json()) {
    print_json({{"may_start", why.empty()}, {"why_not", why}, {"machine_version", current}, {"knows", *supported}});
  } else {
    std::puts(why.empty() ? "yes: upgrade one member at a time, followers first" : ("no: " + why).c_str());
    if (why.empty()) std::puts(then.c_str());
  }
  return why.empty() ? exit_ok : exit_condition;
}

}  // namespace

void add_upgrade(CLI::App& app, Run& run) {
  CLI::App* upgrade = app.add_subcommand("upgrade", "Prepare an upgrade or downgrade of conclaved");
  upgrade->require_subcommand(1);
  auto program = std::make_shared<std::string>();
  CLI::App* check = upgrade->add_subcommand(
      "check", "Check whether members can be restarted with another conclaved binary; exit with code 3 if not");
  check->add_option("--program", *program, "Path of the new conclaved binary (default: the one installed with conclavectl)");
  check->callback([program, &run] { run = [program](Session& session) { return run_upgrade_check(session, *program); }; });
}

}  // namespace conclave::ctl
