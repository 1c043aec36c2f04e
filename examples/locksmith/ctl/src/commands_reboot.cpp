#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/locksmith/member_checks.hpp"
#include "daemon/src/logind.hpp"
#include "daemon_settings.hpp"
#include "hand_over.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// logind answers at once; a command may take longer.
constexpr milliseconds logind_timeout = seconds(30);
constexpr milliseconds command_timeout = std::chrono::minutes(10);
constexpr milliseconds obstacle_recheck_interval = seconds(5);

struct RebootFlags {
  std::string reason, wait, command;
};

daemon::RebootAnswer start_reboot(const Session& session, const Claim& claim, const std::string& command) {
  return daemon::ask_to_reboot(command,
                               {{"LOCKSMITH_GROUP", session.group_name()},
                                {"LOCKSMITH_MACHINE", claim.machine},
                                {"LOCKSMITH_BOOT", claim.boot},
                                {"LOCKSMITH_REASON", claim.reason}},
                               command.empty() ? logind_timeout : command_timeout, {});
}

/// Nobody but this program knows that the slot is for nothing.
int give_back(Session& session, Group& group, const Claim& claim, const std::string& why) {
  const auto unlocked = group.unlock(claim.machine, session.by(), session.wait());
  complain(unlocked ? "the reboot failed, and the slot was released: " + why : "the reboot failed: " + why);
  if (!unlocked) {
    complain("cannot release the slot; run `locksmithctl unlock`");
    return report_error(unlocked.error());
  }
  return exit_error;
}

int report_no_reboot(Session& session, Group& group, const Claim& claim, const Attempt& attempt,
                     const daemon::RebootAnswer& answer) {
  if (answer.kind == daemon::RebootAnswer::Kind::unknown) {
    complain("the outcome of the reboot request is unknown, so the machine keeps the slot: " + answer.detail +
             "; if it does not reboot, run `locksmithctl unlock`");
    return exit_error;
  }
  if (!attempt.had_it) return give_back(session, group, claim, answer.detail);
  complain("the reboot failed; the machine keeps the slot that it had before: " + answer.detail);
  return exit_error;
}

Result<Clearance> clearance_of(Session& session, const Claim& claim, std::optional<SlotView> slot = {}) {
  const auto options = program::client_options(session.connection(), "locksmithctl");
  if (!options) return fail(options.error());
  MachineChecks checks = daemon::check_logind(false, logind_timeout, {});
  // The daemon may be running with the strategy `off`, or be cut off from the cluster. The services' minimums hold all the same.
  if (std::string objection = service_objection(session, claim); !objection.empty())
    checks.service = Obstacle{Cause::service, std::move(objection)};
  return check_clearance(session.client(), *options,
                         {session.group_name(), claim.machine, on_this_machine(options->endpoints),
                          std::move(checks), std::move(slot)});
}

/// Waits for the obstacles that the queue does not wait for.
Result<Clearance> await_clearance(Session& session, const Claim& claim, const Wait& wait) {
  const auto began = std::chrono::steady_clock::now();
  for (bool is_first = true;; is_first = false) {
    auto clearance = clearance_of(session, claim);
    if (clearance && clearance->obstacle && is_enforced_by_queue(clearance->obstacle->cause)) clearance->obstacle.reset();
    const auto waited = std::chrono::steady_clock::now() - began;
    if (!clearance || !clearance->obstacle || (wait.timeout && waited + obstacle_recheck_interval > *wait.timeout)) return clearance;
    if (is_first) complain("waiting: " + clearance->obstacle->detail);
    std::this_thread::sleep_for(obstacle_recheck_interval);
  }
}

int report_obstacle(const Claim& claim, const Obstacle& obstacle) {
  const int code = refuse(claim.machine + " may not reboot now: " + obstacle.detail);
  return obstacle.cause == Cause::inhibitor ? exit_error : code;  // as when systemd-logind refuses
}

/// The exit code if the machine, which has its slot, must not go down after all.
std::optional<int> confirm(Session& session, Group& group, const Claim& claim, const Attempt& attempt) {
  const auto clearance = clearance_of(session, claim, attempt.slot);
  if (clearance && !clearance->obstacle) return std::nullopt;
  const int code = clearance ? report_obstacle(claim, *clearance->obstacle) : report_error(clearance.error());
  if (attempt.had_it)
    complain("the machine keeps the slot that it had before");
  else if (!group.unlock(claim.machine, session.by(), session.wait()))
    complain("the machine still holds a slot; to release it, run `locksmithctl unlock`");
  return code;
}

/// The group in which this machine's daemon is active. A user may lack access to other groups, so those are passed over.
std::optional<std::string> group_of_daemon(Session& session, const Claim& claim) {
  for (const std::string& name : list_groups(session.client(), session.wait()).value_or(std::vector<std::string>())) {
    const auto view = Group(session.client(), name).status(session.wait());
    if (view && has_active_daemon(*view, claim)) return name;
  }
  return std::nullopt;
}

int run_reboot(Session& session, const RebootFlags& flags, bool is_superuser) {
  if (!is_superuser) {
    complain("only the superuser may reboot the machine; use sudo");
    return exit_error;
  }
  auto claim = session.self();
  if (!claim) return report_error(claim.error());
  claim->reason = flags.reason.empty() ? "requested by " + session.by() : flags.reason;
  claim->by = session.by();
  claim->overrides_hold = true;
  Group group = session.group();
  const auto wait = patience_of(flags.wait);
  if (!wait) return report_error(wait.error());
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  if (has_active_daemon(*view, *claim)) {
    if (!flags.command.empty()) complain("warning: locksmithd runs on this machine and uses its own reboot command");
    return hand_over_reboot(session, *view, *claim, *wait);
  }
  if (const auto actual = group_of_daemon(session, *claim))
    return refuse("this machine's locksmithd is active in group " + *actual + "; use --group " + *actual);
  const auto clearance = await_clearance(session, *claim, *wait);
  if (!clearance) return report_error(clearance.error());
  if (clearance->obstacle) return report_obstacle(*claim, *clearance->obstacle);
  claim->members = clearance->members;
  const auto attempt = take_slot(group, *claim, *wait);
  if (!attempt) return report_error(attempt.error());
  if (!attempt->slot) return refuse("no slot for " + claim->machine + ": " + attempt->why_not);
  if (const auto refused = confirm(session, group, *claim, *attempt)) return *refused;
  complain("warning: no locksmithd of group " + session.group_name() + " is active on this machine, so no drain or gate command runs");
  if (!clearance->warning.empty()) complain("warning: " + clearance->warning);
  const daemon::RebootAnswer answer = start_reboot(session, *claim, flags.command);
  if (answer.kind != daemon::RebootAnswer::Kind::accepted) return report_no_reboot(session, group, *claim, *attempt, answer);
  if (session.json())
    print_json(
        {{"group", group.name()}, {"machine", claim->machine}, {"rebooting", true}, {"token", attempt->slot->token.value()}});
  else
    print(terminal::clean(claim->machine) + " is rebooting; fencing token " + to_string(attempt->slot->token) + "\n");
  return exit_ok;
}

}  // namespace

void add_reboot(CLI::App& app, Verb& run, Ports ports) {
  auto flags = std::make_shared<RebootFlags>();
  CLI::App* command = app.add_subcommand("reboot", "Reboot this machine if it may go down now, through locksmithd if that runs")->group("Slots");
  command->footer("Examples:\n  sudo locksmithctl reboot --reason 'kernel 6.1.90' --wait 1h");
  command->add_option("--reason", flags->reason, "Reason to show in the status and history");
  command->add_option("--wait", flags->wait, "Maximum time to wait until it may go down, such as 10m, or forever (default: do not wait)")
        ->type_name("DURATION");
  command->add_option("--reboot-command", flags->command, "Shell command that reboots a machine without locksmithd (default: use systemd-logind)")
      ->type_name("COMMAND");
  command->callback([flags, &run, ports = std::move(ports)] {
    run = [flags, ports](Session& session) { return run_reboot(session, *flags, ports.is_superuser()); };
  });
}

}  // namespace conclave::locksmith::ctl
