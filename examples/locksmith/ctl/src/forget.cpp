#include "forget.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/command_line/text.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "daemon/src/commands.hpp"
#include "daemon_settings.hpp"
#include "machine_names.hpp"
#include "report/diagnosis.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr milliseconds forget_step_timeout = seconds(60);

struct ForgetOutcome {
  std::vector<std::string> done;
  std::vector<std::string> left;  ///< each says what to do
  std::string why_no_steps;
};

/// The name under which the other programs know the machine. Empty if it never had one.
Result<std::string> retired_host(Session& session, const GroupView& view, const std::string& id) {
  std::string host;
  if (const MachineView* const known = machine_of(view, id)) {
    host = known->host;
  } else {
    const auto history = session.group().history(fleet::history_entries_max, session.wait());
    if (!history) return fail(history.error());
    for (const Entry& entry : *history)
      if (entry.deed == Deed::forgot && entry.machine == id && !entry.host.empty()) host = entry.host;
  }
  return host;
}

/// Another group in which a machine of this name reports or reboots. Empty if there is none.
Result<std::string> new_group_of(Session& session, const std::string& host) {
  const auto names = list_groups(session.client(), session.wait());
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (name == session.group_name()) continue;
    const auto view = Group(session.client(), name).status(session.wait());
    if (!view) return fail(view.error());
    for (const MachineView& machine : view->machines)
      if (machine.host == host && (machine.presence || slot_of(*view, machine.id) != nullptr)) return name;
  }
  return std::string();
}

ForgetOutcome forget_in_steps(Session& session, const GroupView& view, const std::string& id, const std::string& host) {
  ForgetOutcome outcome;
  const auto is_successor = [&](const MachineView& other) { return other.id != id && other.host == host; };
  if (host.empty() || std::ranges::any_of(view.machines, is_successor)) {
    outcome.why_no_steps = "discovery and the scheduler know machines by host name, and " +
                           (host.empty() ? "none is recorded for " + id : "another machine is also named " + host);
    return outcome;
  }
  const auto new_group = new_group_of(session, host);
  if (new_group && !new_group->empty()) {
    outcome.why_no_steps = host + " is now in group " + *new_group + ", so discovery and the scheduler keep it";
    return outcome;
  }
  const auto found = new_group ? monitor_steps(session)
                               : fail(new_group.error().code,
                                      "cannot tell whether " + host + " is now in another group: " + new_group.error().message());
  if (!found) outcome.left.push_back(found.error().context);
  const MonitorSteps steps = found.value_or(MonitorSteps{});
  outcome.why_no_steps = steps.why_none;
  std::vector<std::string> untold{"discovery", "scheduler"};
  for (const std::filesystem::path& step : steps.paths) {
    const daemon::Ran ran = daemon::run_explained(
        {step.string(), "forget"}, {{"LOCKSMITH_GROUP", session.group_name()}, {"LOCKSMITH_MACHINE", id}, {"LOCKSMITH_HOST", host}},
        forget_step_timeout, {}, true);
    // A step that does not know the action exits with 0 and prints nothing.
    if (ran.ok() && ran.last_line.empty()) continue;
    const std::string title = "step " + step.filename().string();
    (ran.ok() ? outcome.done : outcome.left).push_back(title + (ran.ok() ? ": " + ran.last_line : " " + ran.detail));
    std::erase_if(untold, [&](const std::string& program) { return title.ends_with("-" + program); });
  }
  for (const std::string& program : untold)
    outcome.left.push_back("no step on this machine has told conclave-" + program + "; if you use it, run `conclave-" + program +
                           " forget " + report::shell_word(host) + "`");
  return outcome;
}

}  // namespace

int forget_everywhere(Session& session, const std::string& name) {
  const auto view = session.group().status(session.wait());
  if (!view) return report_error(view.error());
  // A request that was made under a host name can be cancelled without forgetting the machine of that name.
  const bool is_request = std::ranges::count(view->wishes, name, &WishView::machine) > 0;
  const auto id = is_request ? Result<std::string>(name) : machine_id_of(session, name, IfUnknown::expect_gone);
  if (!id) return report_error(id.error());
  const auto host = retired_host(session, *view, *id);
  if (!host) return report_error(host.error());
  const auto forgotten = session.group().forget(*id, session.by(), session.wait());
  if (!forgotten && forgotten.error().code == Errc::invalid_argument) return refuse(forgotten.error().context);
  if (!forgotten) return report_error(forgotten.error());
  if (!*forgotten && machine_of(*view, *id) != nullptr) return refuse(name + " changed meanwhile; see `locksmithctl machines`");

  const ForgetOutcome others = forget_in_steps(session, *view, *id, *host);
  if (session.json()) {
    print_json({{"group", session.group_name()},
                {"machine", *id},
                {"forgotten", *forgotten},
                {"steps", others.done},
                {"left", others.left}});
  } else {
    print(terminal::clean(name) + (*forgotten ? " removed from the group\n" : " is not in the group\n"));
    for (const std::string& done : others.done) print(terminal::clean(done) + "\n");
  }
  if (!others.why_no_steps.empty()) complain("ran no steps: " + others.why_no_steps);
  for (const std::string& left : others.left) complain(left);
  return exit_ok;  // the exit code is that of the removal from the group, whatever the steps left
}

}  // namespace conclave::locksmith::ctl
