#include "need_reboot.hpp"

#include <nlohmann/json.hpp>

#include "conclave/command_line/text.hpp"
#include "machine_names.hpp"
#include "report/diagnosis.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// Empty if a daemon will act on a request. A holder that is not reporting is expected back from its reboot.
std::string why_request_waits(const MachineStatus& machine) {
  if (machine.is_reporting) return machine.is_off ? "its reboots are off" : "";
  return machine.has_daemon && machine.holds_slot ? "" : "no daemon reports for it";
}

/// Says how an operator keeps the machine up; empty if none is known to.
std::string operator_hold_of(const GroupView& view, const MachineView& machine) {
  if (!machine.presence || machine.presence->version < actions_version) return {};
  const SlotView* const slot = slot_of(view, machine.id);
  if (slot != nullptr && slot->claim.is_hold(machine.presence->boot))
    return "locked by " + slot->claim.by + " (" + slot->claim.reason + ") until `locksmithctl unlock`";
  return machine.presence->blocked_by == name_of(Cause::by_operator) ? machine.presence->detail : "";
}

void warn_of_delays(const GroupView& view, const MachineStatus& status, const Wish& wish) {
  const MachineView* const machine = machine_of(view, status.id);
  if (machine == nullptr || !machine->presence) return;
  if (const std::string hold = operator_hold_of(view, *machine); !hold.empty())
    complain("warning: " + status.name() + " waits for an operator: " + hold + "; only `locksmithctl reboot` there passes that");
  if (wish.ignores_windows && machine->presence->version < actions_version)
    complain("warning: the daemon of " + status.name() + " is older, so it waits for its window in spite of --now");
}

std::string when_it_reboots(const GroupView& view, const std::string& id, const Wish& wish) {
  const MachineView* const machine = machine_of(view, id);
  const char* const usual = wish.ignores_windows ? "once it has a slot" : "once it has a window and a slot";
  if (machine == nullptr || !machine->has_daemon) return usual;
  if (!operator_hold_of(view, *machine).empty()) return "only after the operator has released it";
  if (slot_of(view, id) == nullptr || machine->is_healthy()) return usual;
  return std::string(wish.ignores_windows ? "now" : "once it has a window") + "; it keeps its slot while it is unhealthy";
}

}  // namespace

int request_group_reboot(Session& session, const Wish& wish) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  std::vector<std::string> requested, skipped;
  for (const MachineStatus& machine : machine_statuses(*view, 0)) {
    if (const std::string why = why_request_waits(machine); !why.empty()) {
      complain("warning: skipped " + machine.name() + ": " + why);
      skipped.push_back(machine.id);
    } else if (const auto made = group.need_reboot(machine.id, wish, session.wait())) {
      requested.push_back(machine.id);
      warn_of_delays(*view, machine, wish);
    } else {
      complain("stopped at " + machine.name() + " after " + terminal::count_text(requested.size(), "request") +
               "; see `locksmithctl machines`");
      return report_error(made.error());
    }
  }
  if (requested.empty()) return refuse("group " + group.name() + " has no machine that can reboot; see `locksmithctl groups`");
  if (session.json())
    print_json({{"group", group.name()}, {"machines", requested}, {"skipped", skipped}});
  else
    print(terminal::count_text(requested.size(), "machine") + " of group " + terminal::clean(group.name()) +
          " will reboot in turn\n");
  return exit_ok;
}

int request_machine_reboot(Session& session, const std::string& name, const Wish& wish) {
  const auto found = machine_id_of(session, name, IfUnknown::expect_to_join);
  if (!found) return report_error(found.error());
  const std::string& id = *found;
  Group group = session.group();
  const auto wished = group.need_reboot(id, wish, session.wait());
  if (!wished) return report_error(wished.error());
  const auto view = group.status(session.wait());
  const MachineView* const known = view ? machine_of(*view, id) : nullptr;
  const bool listens = known != nullptr && known->has_daemon;
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", id}, {"wished", true}, {"known", listens}});
  else
    print(terminal::clean(id) + " will reboot " + when_it_reboots(view.value_or(GroupView{}), id, wish) + "\n");
  if (view && !listens)
    complain("no daemon of " + id + " has ever registered in group " + group.name() +
             "; the request stays pending until one does, or until `locksmithctl cancel " + report::shell_word(id) + "`");
  if (!listens) return exit_ok;
  for (const MachineStatus& machine : machine_statuses(*view, 0)) {
    if (machine.id != id) continue;
    if (const std::string why = why_request_waits(machine); !why.empty())
      complain("warning: " + machine.name() + " cannot reboot now: " + why + "; the request stays pending");
    warn_of_delays(*view, machine, wish);
  }
  return exit_ok;
}

}  // namespace conclave::locksmith::ctl
