#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "accept.hpp"
#include "commands.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/command_line/text.hpp"
#include "forget.hpp"
#include "interrupt.hpp"
#include "lock.hpp"
#include "machine_names.hpp"
#include "need_reboot.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr const char* wrong_id = "a machine id must be valid text of 1 to 1024 bytes";

struct SlotFlags {
  std::string id, reason, wait;
  std::vector<std::string> ids;
  std::int64_t priority = 0;
  bool force = false;
  bool all = false;
  bool now = false;
};

int run_lock(Session& session, const SlotFlags& flags) {
  return lock_by_hand(session, {.name = flags.id, .reason = flags.reason, .wait = flags.wait, .priority = flags.priority});
}

int show_unlocked(Session& session, const std::string& machine, bool unlocked, const char* what) {
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", machine}, {"unlocked", unlocked}});
  else
    print(terminal::clean(machine) + (unlocked ? what : " holds no slot\n"));
  return exit_ok;
}

/// Its daemon reports, and leaves the operator's slot alone, so the machine is not rebooting.
bool is_held_and_up(Session& session, const std::string& id) {
  const auto view = session.group().status(session.wait());
  return view && std::ranges::any_of(machine_statuses(*view, 0), [&](const MachineStatus& machine) {
           return machine.id == id && machine.is_held && machine.is_reporting;
         });
}

int run_unlock(Session& session, const SlotFlags& flags) {
  const auto found = machine_id_of(session, flags.id, IfUnknown::use_as_id);
  if (!found) return report_error(found.error());
  const std::string& id = *found;
  const auto self = session.self();
  if ((!self || id != self->machine) && !is_held_and_up(session, id))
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

int run_need_reboot(Session& session, const SlotFlags& flags) {
  const Wish wish{.reason = flags.reason.empty() ? "requested by " + session.by() : flags.reason,
                  .by = session.by(),
                  .priority = flags.priority,
                  .ignores_windows = flags.now};
  return flags.all ? request_group_reboot(session, wish) : request_machine_reboot(session, flags.id, wish);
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

Result<Attempt> take_slot(Group& group, const Claim& claim, Wait patience) {
  if (patience.timeout && patience.timeout->count() <= 0) return group.lock(claim, patience);
  if (const auto view = group.status(); view && slot_of(*view, claim.machine) == nullptr)
    if (const Verdict verdict = judge(*view, "", claim.at); !verdict.slot) complain("waiting: " + verdict.why_not);
  return until_interrupted<Attempt>([&](const std::stop_token& stop, auto done) {
    patience.stop = stop;
    group.lock(std::move(done), claim, patience);
  });
}

void add_slots(CLI::App& app, Verb& run) {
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
  add("lock", "Take a machine's slot, which keeps its daemon from rebooting it", "lock --reason 'disk swap' --wait 10m", run_lock, [&](CLI::App& command, SlotFlags& flags) {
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
    command.add_flag("--now", flags.now, "Do not wait for a reboot window");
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
