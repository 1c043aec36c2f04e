#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "report/run.hpp"

namespace conclave::locksmith::ctl {
namespace {

using report::Json;

void print_status(Session& session, const GroupView& view, const report::Viewer& viewer) {
  const auto runs = session.group().latest_run(session.wait());
  if (!runs && runs.error().code != Errc::permission_denied) complain("warning: cannot read the latest run: " + runs.error().message());
  const std::optional<Run> run = runs ? runs->run : std::nullopt;
  if (session.json()) {
    Json json = report::json_of(view, viewer);
    if (runs) json["run"] = run ? report::json_of(*run, run_status(*runs, view)) : Json(nullptr);
    return print_json(json);
  }
  std::string text = report::status_text(view, viewer, session.look());
  // It ends the head, because scripts for locksmith 0.6 take what follows "MACHINE ID" for the holders.
  if (run) text.insert(text.find("\n\n") + 1, report::run_text(*run, run_status(*runs, view), viewer.now, session.look()));
  print(text);
}

int show_status(Session& session, bool checks) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  const report::Viewer viewer = session.viewer(view->policy);
  print_status(session, *view, viewer);
  if (!checks) return exit_ok;
  const auto groups = list_groups(session.client(), session.wait());
  // The name may be mistyped. It is no error, because a check may be set up before the group's first machine.
  if (groups && !groups->empty() && std::ranges::count(*groups, view->name) == 0)
    complain("warning: there is no group '" + view->name + "'; the groups are: " + CLI::detail::join(*groups, ", "));
  const std::vector<std::string> problems = report::problems_of(*view, viewer.now);
  for (const std::string& problem : problems) complain("group " + view->name + ": " + problem);
  return problems.empty() ? exit_ok : exit_refused;
}

int run_groups(Session& session) {
  const auto names = list_groups(session.client(), session.wait());
  if (!names) return report_error(names.error());
  std::vector<report::ZonedGroup> groups;
  Json list = Json::array();
  WallMillis now = 0;
  for (const std::string& name : *names) {
    Group group(session.client(), name);
    auto view = group.status(session.wait());
    if (!view) return report_error(view.error());
    const report::Viewer viewer = session.viewer(view->policy);
    now = viewer.now;
    list.push_back(report::json_of(*view, viewer));
    groups.emplace_back(std::move(*view), viewer.zone);
  }
  if (session.json())
    print_json({{"groups", std::move(list)}});
  else
    print(report::groups_text(groups, now, session.look()));
  return exit_ok;
}

int run_machines(Session& session) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  const report::Viewer viewer = session.viewer(view->policy);
  if (!session.json()) {
    print(report::machines_text(*view, viewer, session.look()));
    return exit_ok;
  }
  Json list = Json::array();
  for (const MachineStatus& machine : machine_statuses(*view, viewer.now))
    if (machine_of(*view, machine.id) != nullptr) list.push_back(report::json_of(machine, *view, viewer));
  print_json({{"group", view->name}, {"machines", std::move(list)}});
  return exit_ok;
}

int run_history(Session& session, std::uint64_t count) {
  const auto entries = session.group().history(count, session.wait());
  if (!entries) return report_error(entries.error());
  if (!session.json()) {
    print(report::history_text(*entries, session.look()));
    return exit_ok;
  }
  Json list = Json::array();
  for (const Entry& entry : *entries) list.push_back(report::json_of(entry));
  print_json({{"group", session.group_name()}, {"history", std::move(list)}});
  return exit_ok;
}

}  // namespace

void add_looks(CLI::App& app, Verb& run) {
  auto checks = std::make_shared<bool>(false);
  CLI::App* status = app.add_subcommand("status", "Show the group's slots, holders, queue and latest run")->group("Status");
  status->footer("Examples:\n  locksmithctl --group web status\n  locksmithctl -o json status --check");
  status->add_flag("--check", *checks,
                   "Exit with code 3 if the status says Stuck");
  status->callback([checks, &run] { run = [checks](Session& session) { return show_status(session, *checks); }; });
  app.add_subcommand("groups", "List all groups")->group("Status")->callback([&run] { run = run_groups; });
  app.add_subcommand("machines", "List the group's machines with their state and health")->group("Status")->callback([&run] {
    run = run_machines;
  });
  auto count = std::make_shared<std::uint64_t>(50);
  CLI::App* history = app.add_subcommand("history", "Show the group's recent events, oldest first")->group("Status");
  history->add_option("-n,--count", *count, "Maximum number of events to show, 1 to 2000")
      ->check(CLI::Range(1, 2000).description(""))
      ->capture_default_str();
  history->callback([count, &run] { run = [count](Session& session) { return run_history(session, *count); }; });
}

}  // namespace conclave::locksmith::ctl
