#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "accept.hpp"
#include "commands.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/command_line/text.hpp"
#include "forget.hpp"
#include "interrupt.hpp"
#include "machine_names.hpp"

namespace conclave::locksmith::ctl {
namespace {

using report::Json;

constexpr const char* wrong_id = "a machine id must be valid text of 1 to 1024 bytes";

struct SlotFlags {
  std::string id, reason, wait;
  std::vector<std::string> ids;
  std::int64_t priority = 0;
  bool force = false;
  bool all = false;
};

std::string name_of_machine(const Claim& claim) {
  return claim.host.empty() || claim.host == claim.machine ? claim.machine : claim.machine + " (" + claim.host + ")";
}

/// Which machine is meant: the own, or another of which the group knows host and boot perhaps.
Result<Claim> claim_for(Session& session, Group& group, const std::string& name) {
  const auto id = machine_id_of(session, name, IfUnknown::use_as_id);
  if (!id) return fail(id.error());
  if (auto self = session.self(); self && *id == self->machine) return self;
  Claim claim;
  claim.machine = *id;
  const auto view = group.status(session.wait());
  if (!view) return fail(view.error());
  if (const MachineView* const known = machine_of(*view, *id)) {
    claim.host = known->host;
    if (known->presence) claim.boot = known->presence->boot;
  }
  return claim;
}

Json locked_json(Session& session, Group& group, const Claim& claim, const Attempt& attempt) {
  Json json{{"group", group.name()},
            {"machine", claim.machine},
            {"locked", attempt.slot.has_value()},
            {"already", attempt.had_it},
            {"why_not", attempt.slot ? Json(nullptr) : Json(attempt.why_not)},
            {"holder", nullptr}};
  if (!attempt.slot) return json;
  GroupView alone;  // what the slot's state is, only its daemon knows; status asks for that
  json["holder"] = report::json_of(*attempt.slot, alone, session.viewer(alone.policy));
  return json;
}

int run_lock(Session& session, const SlotFlags& flags) {
  Group group = session.group();
  auto claim = claim_for(session, group, flags.id);
  if (!claim) return report_error(claim.error());
  claim->reason = flags.reason.empty() ? "requested by " + session.by() : flags.reason;
  claim->by = session.by();
  claim->priority = flags.priority;
  const auto attempt = take_slot(group, *claim, flags.wait);
  if (!attempt) return report_error(attempt.error());
  if (session.json()) print_json(locked_json(session, group, *claim, *attempt));
  if (!attempt->slot) return refuse("no slot for " + name_of_machine(*claim) + ": " + attempt->why_not);
  if (session.json()) return exit_ok;
  const SlotView& slot = *attempt->slot;
  print(terminal::clean(name_of_machine(*claim)) +
        (attempt->had_it ? " already holds a slot, since " + terminal::time_text(slot.claim.at) : " now holds a slot") +
        "; fencing token " + to_string(slot.token) + "\n");
  return exit_ok;
}

int show_unlocked(Session& session, const std::string& machine, bool unlocked, const char* what) {
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", machine}, {"unlocked", unlocked}});
  else
    print(terminal::clean(machine) + (unlocked ? what : " holds no slot\n"));
  return exit_ok;
}

int run_unlock(Session& session, const SlotFlags& flags) {
  const auto found = machine_id_of(session, flags.id, IfUnknown::use_as_id);
  if (!found) return report_error(found.error());
  const std::string& id = *found;
  const auto self = session.self();
  if (!self || id != self->machine)
    return refuse(id +
                  " is another machine and may be rebooting; to revoke its slot anyway, run: "
                  "locksmithctl evict " +
                  id + " --force");
  const auto unlocked = session.group().unlock(id, session.by(), session.wait());
  if (!unlocked && unlocked.error().code == Errc::invalid_argument) return refuse(unlocked.error().context);
  if (!unlocked) return report_error(unlocked.error());
  return show_unlocked(session, id, *unlocked, " released its slot\n");
}

/// What would be taken away, for the hesitant.
int warn_of_eviction(Session& session, Group& group, const std::string& id) {
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  const SlotView* const slot = slot_of(*view, id);
  if (slot == nullptr) return show_unlocked(session, id, false, "");
  const std::string state = report::state_text(*view, id);
  return refuse(name_of_machine(slot->claim) + " has held a slot since " + terminal::time_text(slot->claim.at) +
                (slot->claim.reason.empty() ? "" : " (" + slot->claim.reason + ")") +
                (state.empty() ? "" : ", its daemon is " + state) + "; make sure that it is not rebooting, then add --force");
}

int run_evict(Session& session, const SlotFlags& flags) {
  if (flags.id.empty()) return usage_error(wrong_id);
  const auto id = machine_id_of(session, flags.id, IfUnknown::expect_gone);
  if (!id) return report_error(id.error());
  Group group = session.group();
  if (!flags.force) return warn_of_eviction(session, group, *id);
  const auto evicted = group.evict(*id, session.by(), flags.reason, session.wait());
  if (!evicted) return report_error(evicted.error());
  return show_unlocked(session, *id, *evicted, " lost its slot\n");
}

/// Empty if a daemon will act on a request. A holder that is not reporting is expected back from its reboot.
std::string why_request_waits(const MachineStatus& machine) {
  if (machine.is_reporting) return machine.is_off ? "its reboots are off" : "";
  return machine.has_daemon && machine.holds_slot ? "" : "no daemon reports for it";
}

/// FleetLock machines read no requests, and one for a machine that is not reporting would reboot it whenever it returns.
int request_group_reboot(Session& session, const std::string& reason, std::int64_t priority) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  std::vector<std::string> requested, skipped;
  for (const MachineStatus& machine : machine_statuses(*view, 0)) {
    if (const std::string why = why_request_waits(machine); !why.empty()) {
      complain("warning: skipped " + machine.name() + ": " + why);
      skipped.push_back(machine.id);
    } else if (const auto made = group.need_reboot(machine.id, reason, session.by(), priority, session.wait())) {
      requested.push_back(machine.id);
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
    print(terminal::count_text(requested.size(), "machine") + " of group " + terminal::clean(group.name()) + " will reboot in turn\n");
  return exit_ok;
}

int run_need_reboot(Session& session, const SlotFlags& flags) {
  const std::string reason = flags.reason.empty() ? "requested by " + session.by() : flags.reason;
  if (flags.all) return request_group_reboot(session, reason, flags.priority);
  const auto found = machine_id_of(session, flags.id, IfUnknown::expect_to_join);
  if (!found) return report_error(found.error());
  const std::string& id = *found;
  Group group = session.group();
  const auto wished = group.need_reboot(id, reason, session.by(), flags.priority, session.wait());
  if (!wished) return report_error(wished.error());
  const auto view = group.status(session.wait());
  const bool listens = view && machine_of(*view, id) != nullptr && machine_of(*view, id)->has_daemon;
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", id}, {"wished", true}, {"known", listens}});
  else if (listens && slot_of(*view, id) != nullptr && !machine_of(*view, id)->is_healthy())
    print(terminal::clean(id) + " will reboot once it has a window; it keeps its slot while it is unhealthy\n");
  else
    print(terminal::clean(id) + " will reboot once it has a window and a slot\n");
  if (view && !listens)
    complain("no daemon of " + id + " has ever registered in group " + group.name() +
             "; the request stays pending until one does, or until `locksmithctl forget`");
  if (!listens) return exit_ok;
  for (const MachineStatus& machine : machine_statuses(*view, 0))
    if (const std::string why = why_request_waits(machine); machine.id == id && !why.empty())
      complain("warning: " + machine.name() + " cannot reboot now: " + why + "; the request stays pending");
  return exit_ok;
}

int run_accept(Session& session, const SlotFlags& flags) {
  if (flags.ids.empty() && !flags.all) return usage_error("name the machines to accept, or use --all");
  return std::ranges::all_of(flags.ids, can_be_machine) ? accept_machines(session, flags.ids) : usage_error(wrong_id);
}

int run_forget(Session& session, const SlotFlags& flags) {
  return flags.id.empty() ? usage_error(wrong_id) : forget_everywhere(session, flags.id);
}

}  // namespace

Result<Wait> patience_of(const std::string& text) {
  if (text.empty()) return Wait{milliseconds(0), {}};
  if (text == "forever") return Wait{};
  const auto span = parse_duration(text);
  if (!span) return fail(span.error().code, "--wait: " + span.error().context + ", or \"forever\"");
  return Wait{*span, {}};
}

Result<Attempt> take_slot(Group& group, const Claim& claim, const std::string& wait) {
  auto patience = patience_of(wait);
  if (!patience) return fail(std::move(patience.error()));
  if (patience->timeout && patience->timeout->count() == 0) return group.lock(claim, *patience);
  if (const auto view = group.status(); view && slot_of(*view, claim.machine) == nullptr)
    if (const Verdict verdict = judge(*view, "", claim.at); !verdict.slot) complain("waiting: " + verdict.why_not);
  return until_interrupted<Attempt>([&](const std::stop_token& stop, auto done) {
    patience->stop = stop;
    group.lock(std::move(done), claim, *patience);
  });
}

void add_slots(CLI::App& app, Run& run) {
  const auto add = [&](const char* verb, const char* text, const std::string& example, int (*act)(Session&, const SlotFlags&),
                       auto more) {
    auto flags = std::make_shared<SlotFlags>();
    CLI::App* command = app.add_subcommand(verb, text)->group("Slots")->footer("Examples:\n  locksmithctl " + example);
    more(*command, *flags);
    command->callback([flags, act, &run] { run = [flags, act](Session& session) { return act(session, *flags); }; });
  };
  const auto with_id = [](CLI::App& command, SlotFlags& flags) {
    command.add_option("ID", flags.id, "Machine id or host name (default: this machine)");
  };
  const auto with_other_id = [](CLI::App& command, SlotFlags& flags) {
    command.add_option("ID", flags.id, "Machine id or host name")->required();
  };
  const auto with_reason = [](CLI::App& command, SlotFlags& flags) {
    command.add_option("--reason", flags.reason, "Reason to show in the status and history");
  };
  const auto with_priority = [](CLI::App& command, SlotFlags& flags) {
    command.add_option("--priority", flags.priority, "Queue priority, highest first, if the policy has order=priority (default: 0)");
  };
  add("lock", "Acquire a reboot slot", "lock --reason 'disk swap' --wait 10m", run_lock, [&](CLI::App& command, SlotFlags& flags) {
    with_id(command, flags);
    with_reason(command, flags);
    with_priority(command, flags);
    command.add_option("--wait", flags.wait, "Maximum time to wait for a slot, such as 10m, or forever (default: do not wait)")
        ->type_name("DURATION");
  });
  add("unlock", "Release this machine's slot", "--group web unlock", run_unlock, with_id);
  add("evict", "Revoke another machine's slot", "evict web-2 --force --reason 'hardware failure'", run_evict,
      [&](CLI::App& command, SlotFlags& flags) {
    with_other_id(command, flags);
    with_reason(command, flags);
    command.add_flag("--force", flags.force, "Revoke the slot; without this flag, only show its holder");
  });
  add("need-reboot", "Request a reboot from a machine's daemon", "need-reboot web-1 --reason 'firmware update'", run_need_reboot,
      [&](CLI::App& command, SlotFlags& flags) {
    command.alias("send-need-reboot");  // its name in locksmith 0.6
    with_id(command, flags);
    command.add_flag("--all", flags.all, "Request a reboot of every machine of the group")->excludes("ID");
    with_reason(command, flags);
    with_priority(command, flags);
  });
  add("accept", "Let the rollout go on with machines as they are now", "accept web-1 web-2", run_accept,
      [](CLI::App& command, SlotFlags& flags) {
    command.add_option("ID", flags.ids, "Machine ids or host names");
    command.add_flag("--all", flags.all, "Accept every machine of the group that fails since its reboot")->excludes("ID");
  });
  add("forget", "Remove a retired machine from the group, discovery and the scheduler", "forget web-2", run_forget, with_other_id);
}

}  // namespace conclave::locksmith::ctl
