#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "machine_names.hpp"
#include "polling.hpp"
#include "report/run.hpp"

namespace conclave::locksmith::ctl {
namespace {

struct CancelFlags {
  std::vector<std::string> names;
  bool all = false;
  bool of_run = false;
};

/// By machine, the time of the request that was withdrawn; zero if it had none.
using Withdrawn = std::map<std::string, WallMillis>;

/// What becomes of a machine without its request.
enum class Prospect : std::uint8_t { stays_up, unconfirmed, has_own_need, is_rebooting };

Prospect prospect_of(const GroupView& view, const std::string& id, WallMillis requested_at) {
  const MachineView* const machine = machine_of(view, id);
  if (machine == nullptr) return Prospect::stays_up;
  if (!machine->presence) {
    const SlotView* const slot = slot_of(view, id);
    return slot != nullptr && slot->claim.is_daemons() ? Prospect::is_rebooting : Prospect::stays_up;
  }
  const Presence& presence = *machine->presence;
  if (reported_stage(presence) == Stage::rebooting) return Prospect::is_rebooting;
  // While a daemon has an action to do, its report is about that.
  if (!presence.action.empty()) return Prospect::stays_up;
  // The report has the time of the oldest need, so the request may hide a later need of the machine's own.
  if (reported_stage(presence) == Stage::confirming || (requested_at != 0 && presence.needed_since == requested_at))
    return Prospect::unconfirmed;
  return presence.needed_since == 0 ? Prospect::stays_up : Prospect::has_own_need;
}

Result<std::vector<std::string>> requests_to_cancel(const GroupView& view, const CancelFlags& flags) {
  if (!is_in_use(view)) return fail(Errc::invalid_argument, "there is no group '" + view.name + "'; see `locksmithctl groups`");
  auto ids = known_machine_ids(view, flags.names);
  if (!ids) return ids;
  // A request may have been made under a host name, before the machine joined.
  for (const WishView& wish : view.wishes)
    if ((flags.all || std::ranges::contains(flags.names, wish.machine)) && !std::ranges::contains(*ids, wish.machine))
      ids->push_back(wish.machine);
  return ids;
}

std::string name_in_group(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  return machine == nullptr || machine->host.empty() ? id : machine->host;
}

/// Warns of the machines that may reboot all the same, and adds their ids to `json`.
Result<void> report_prospects(Session& session, const Withdrawn& withdrawn, report::Json& json) {
  const auto view = await_view(session, daemon_reaction_time, [&](const GroupView& current) {
    return std::ranges::none_of(
        withdrawn, [&](const auto& one) { return prospect_of(current, one.first, one.second) == Prospect::unconfirmed; });
  });
  if (!view) return fail(view.error());
  const auto warn = [&](Prospect prospect, const char* field, const char* text) {
    json[field] = report::Json::array();
    for (const auto& [id, requested_at] : withdrawn) {
      if (prospect_of(*view, id, requested_at) != prospect) continue;
      json[field].push_back(id);
      complain("warning: " + name_in_group(*view, id) + text);
    }
  };
  warn(Prospect::is_rebooting, "rebooting", " is already rebooting");
  warn(Prospect::has_own_need, "still_needed",
       " still needs a reboot of its own, as after an update; `locksmithctl pause` or `locksmithctl lock` keeps it up");
  warn(Prospect::unconfirmed, "unconfirmed", " has not confirmed that it stays up; see `locksmithctl machines`");
  return {};
}

int cancel_requests(Session& session, const CancelFlags& flags) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  const auto ids = requests_to_cancel(*view, flags);
  if (!ids) return usage_error(ids.error().context);
  Withdrawn withdrawn;
  std::vector<std::string> cancelled;
  for (const std::string& id : *ids) {
    const auto removed = group.cancel_reboot(id, session.by(), session.wait());
    if (!removed) {
      complain("stopped at " + name_in_group(*view, id) + " after " + terminal::count_text(cancelled.size(), "request") +
               "; repeat the command");
      return report_error(removed.error());
    }
    const WishView* const wish = wish_of(*view, id);
    withdrawn[id] = wish == nullptr ? 0 : wish->wish.at;
    if (*removed) cancelled.push_back(id);
    if (!session.json() && !flags.all)
      print(terminal::clean(name_in_group(*view, id)) +
            (*removed ? ": the reboot request is withdrawn\n" : " has no reboot request\n"));
  }
  if (!session.json() && flags.all)
    print("withdrew " + terminal::count_text(cancelled.size(), "reboot request") + " in group " + terminal::clean(group.name()) +
          "\n");
  // Whoever cancels all requests wants to know of every machine that reboots anyway.
  if (flags.all)
    for (const MachineView& machine : view->machines) withdrawn.emplace(machine.id, 0);
  report::Json json{{"group", group.name()}, {"cancelled", cancelled}};
  if (const auto reported = report_prospects(session, withdrawn, json); !reported) {
    complain("the requests are withdrawn, but the group's new status cannot be read");
    return report_error(reported.error());
  }
  if (session.json()) print_json(json);
  return exit_ok;
}

int cancel_latest_run(Session& session) {
  Group group = session.group();
  const auto cancelled = group.cancel_run(session.by(), session.wait());
  if (!cancelled) return report_run_error(session, cancelled.error());
  const auto runs = group.latest_run(session.wait());
  const auto view = runs ? group.status(session.wait()) : fail(runs.error());
  if (!view) {
    if (*cancelled) complain("the run is cancelled, but its new status cannot be read");
    return report_error(view.error());
  }
  if (!is_in_use(*view)) return usage_error("there is no group '" + view->name + "'; see `locksmithctl groups`");
  const std::optional<Run>& run = runs->run;
  if (session.json()) {
    print_json({{"group", group.name()},
                {"cancelled", *cancelled},
                {"run", run ? report::json_of(*run, run_status(*runs, *view)) : report::Json(nullptr)}});
    return exit_ok;
  }
  print(*cancelled ? "no further machine begins the run; an action that has begun is neither stopped nor reverted\n"
                   : "no machine of group " + terminal::clean(group.name()) + " waits for a run\n");
  if (run) print(report::run_text(*run, run_status(*runs, *view), wall_now(), session.look()));
  return exit_ok;
}

int run_cancel(Session& session, const CancelFlags& flags) {
  if (flags.of_run) return cancel_latest_run(session);
  if (flags.names.empty() && !flags.all)
    return usage_error("name the machines whose reboot requests to withdraw, or use --all or --run");
  return cancel_requests(session, flags);
}

}  // namespace

void add_cancel(CLI::App& app, Verb& run) {
  auto flags = std::make_shared<CancelFlags>();
  CLI::App* command = app.add_subcommand("cancel", "Withdraw reboot requests, or end the latest run")->group("Slots");
  command->footer("Examples:\n  locksmithctl cancel web-1 web-2\n  locksmithctl cancel --run");
  command->add_option("ID", flags->names, "Machine ids or host names");
  command->add_flag("--all", flags->all, "Withdraw every reboot request of the group")->excludes("ID");
  command->add_flag("--run", flags->of_run, "Let no further machine begin the latest run")->excludes("ID")->excludes("--all");
  command->callback([flags, &run] { run = [flags](Session& session) { return run_cancel(session, *flags); }; });
}

}  // namespace conclave::locksmith::ctl
