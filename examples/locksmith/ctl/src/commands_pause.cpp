#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/locksmith_core/machine_status.hpp"

namespace conclave::locksmith::ctl {
namespace {

struct PauseFlags {
  bool pauses = false;  ///< else it resumes
  bool all = false;
  std::string reason;
};

/// The groups to change. A misspelt or forgotten --group must not create a group and leave the real one as it is.
Result<std::vector<std::string>> groups_to_change(Session& session, bool all) {
  if (!all) {
    const auto view = session.group().status(session.wait());
    if (!view) return fail(view.error());
    if (is_in_use(*view)) return std::vector{session.group_name()};
  }
  auto names = list_groups(session.client(), session.wait());
  if (!names) return names;
  if (names->empty()) return fail(Errc::invalid_argument, "this cluster has no groups");
  if (all) return names;
  return fail(Errc::invalid_argument, "there is no group '" + session.group_name() +
                                          "'; use --all, or --group with one of: " + CLI::detail::join(*names, ", "));
}

/// Warns of each machine that the pause cannot stop, and returns their ids.
report::Json warn_of_running_reboots(const GroupView& view, WallMillis now) {
  report::Json ids = report::Json::array();
  for (const MachineStatus& machine : machine_statuses(view, now)) {
    if (!is_past_pausing(machine)) continue;
    ids.push_back(machine.id);
    complain("warning: the pause does not stop " + machine.name() + " in group " + view.name +
             ", which may already be rebooting (" +
             (machine.stage_name.empty() ? "it holds a slot and has no daemon" : "state: " + machine.stage_name) + ")");
  }
  return ids;
}

/// Names the machines that undo their drain, and returns their ids. A quick daemon has already done so in the view `after`.
report::Json report_undone_drains(Session& session, const GroupView& before, const GroupView& after, WallMillis now) {
  std::set<std::string> drained;
  for (const MachineStatus& machine : machine_statuses(before, now))
    if (undoes_drain_on_pause(machine)) drained.insert(machine.id);
  report::Json ids = report::Json::array();
  for (const MachineStatus& machine : machine_statuses(after, now)) {
    if (is_past_pausing(machine) || !(undoes_drain_on_pause(machine) || drained.contains(machine.id))) continue;
    ids.push_back(machine.id);
    if (!session.json()) print(terminal::clean(machine.name()) + " will not reboot and undoes its drain\n");
  }
  return ids;
}

void report_resume(Session& session, const GroupView& before, const GroupView& after, WallMillis now) {
  const std::vector<MachineStatus> machines = machine_statuses(before, now);
  const auto stopped = static_cast<std::size_t>(std::ranges::count(machines, StatusCause(Cause::restore), &MachineStatus::cause));
  if (stopped > 0 && !session.json())
    print(terminal::count_text(stopped, "machine") + " had stopped after a restore and may reboot again\n");
  if (is_frozen(after, now)) complain("warning: group " + after.name + " is still frozen: " + explain_freeze(after, now));
}

/// Returns the group's status after the change.
Result<report::Json> pause_or_resume(Session& session, const std::string& name, const PauseFlags& flags) {
  Group group(session.client(), name);
  // Only for the report, so a failed read does not prevent the change.
  const GroupView before = group.status(session.wait()).value_or(GroupView{});
  const auto changed =
      flags.pauses ? group.pause(session.by(), flags.reason, session.wait()) : group.resume(session.by(), session.wait());
  if (!changed) return fail(changed.error().code, "group " + name + ": " + changed.error().context);
  const auto view = group.status(session.wait());
  if (!view) {
    complain("the change of group " + name + " was applied, but its new status cannot be read");
    return fail(view.error());
  }
  if (!session.json())
    print("group " + terminal::clean(name) +
          (flags.pauses ? " is paused: no slots are granted until `locksmithctl resume`\n" : " resumed\n"));
  const report::Viewer viewer = session.viewer(view->policy);
  report::Json status = report::json_of(*view, viewer);
  if (!flags.pauses) {
    report_resume(session, before, *view, viewer.now);
    return status;
  }
  status["undoing"] = report_undone_drains(session, before, *view, viewer.now);
  status["not_stopped"] = warn_of_running_reboots(*view, viewer.now);
  if (!flags.all && view->machines.empty() && view->slots.empty() && view->waiters.empty())
    complain("warning: group " + name + " has no machines; see `locksmithctl groups`");
  return status;
}

int run_pause_or_resume(Session& session, const PauseFlags& flags) {
  const auto names = groups_to_change(session, flags.all);
  if (!names) return report_error(names.error());
  int exit_code = exit_ok;
  report::Json groups = report::Json::array();
  for (const std::string& name : *names) {
    // One group that fails must not keep the others from being paused.
    if (auto status = pause_or_resume(session, name, flags))
      groups.push_back(std::move(*status));
    else
      exit_code = report_error(status.error());
  }
  if (session.json() && flags.all) print_json({{"groups", groups}});
  if (session.json() && !flags.all && !groups.empty()) print_json(groups.front());
  return exit_code;
}

}  // namespace

void add_pause(CLI::App& app, Verb& run) {
  const auto add = [&](const char* verb, const char* help, bool pauses) {
    auto flags = std::make_shared<PauseFlags>();
    flags->pauses = pauses;
    CLI::App* command = app.add_subcommand(verb, help)->group("Groups");
    command->add_flag("--all", flags->all, "Apply to every group");
    if (pauses) command->add_option("--reason", flags->reason, "Reason to show in the status and history");
    command->callback([flags, &run] { run = [flags](Session& session) { return run_pause_or_resume(session, *flags); }; });
    return command;
  };
  add("pause", "Undo drains and grant no slots until the group is resumed", true)
      ->footer("Examples:\n  locksmithctl --group web pause --reason 'release 2.4'\n  locksmithctl pause --all --reason incident");
  add("resume", "Resume reboots after a pause, or after a restore of the cluster", false);
}

}  // namespace conclave::locksmith::ctl
