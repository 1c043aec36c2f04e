#include <memory>
#include <nlohmann/json.hpp>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "daemon/src/logind.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// logind answers at once; a command may take longer.
constexpr milliseconds logind_timeout = seconds(30);
constexpr milliseconds command_timeout = std::chrono::minutes(10);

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

int run_reboot(Session& session, const RebootFlags& flags, bool is_superuser) {
  if (!is_superuser) {
    complain("only the superuser may reboot the machine; use sudo");
    return exit_error;
  }
  auto claim = session.self();
  if (!claim) return report_error(claim.error());
  claim->reason = flags.reason.empty() ? "requested by " + session.by() : flags.reason;
  claim->by = session.by();
  Group group = session.group();
  const auto attempt = take_slot(group, *claim, flags.wait);
  if (!attempt) return report_error(attempt.error());
  if (!attempt->slot) return refuse("no slot for " + claim->machine + ": " + attempt->why_not);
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

void add_reboot(CLI::App& app, Run& run, Ports ports) {
  auto flags = std::make_shared<RebootFlags>();
  CLI::App* command = app.add_subcommand("reboot", "Acquire a slot for this machine and reboot it")->group("Slots");
  command->footer("Examples:\n  sudo locksmithctl reboot --reason 'kernel 6.1.90' --wait 1h");
  command->add_option("--reason", flags->reason, "Reason to show in the status and history");
  command->add_option("--wait", flags->wait, "Maximum time to wait for a slot, such as 10m, or forever (default: do not wait)")
        ->type_name("DURATION");
  command->add_option("--reboot-command", flags->command, "Shell command that reboots the machine (default: use systemd-logind)")
      ->type_name("COMMAND");
  command->callback([flags, &run, ports = std::move(ports)] {
    run = [flags, ports](Session& session) { return run_reboot(session, *flags, ports.is_superuser()); };
  });
}

}  // namespace conclave::locksmith::ctl
