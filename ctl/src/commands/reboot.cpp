#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>

#include "commands.hpp"
#include "conclave/locksmith/groups.hpp"
#include "conclave/locksmith_core/machine_status.hpp"
#include "conclave/program/connection.hpp"
#include "conclave/recipes/reboot_lock.hpp"
#include "held.hpp"
#include "reboot_take.hpp"

namespace conclave::ctl {
namespace {

using recipes::RebootLock;
using recipes::RebootLockOptions;
using recipes::RebootSlot;
using recipes::RebootStatus;
using recipes::Wait;

struct RebootFlags {
  std::string group;
  RebootLockOptions options;
  std::string reason;
  std::optional<std::chrono::milliseconds> deadline, wait;
  std::string evicted;
  std::uint64_t budget = 1;
};

Json json_of(const RebootSlot& slot) {
  Json json{{"machine", slot.machine},
            {"host", slot.host},
            {"boot", slot.boot},
            {"token", slot.token().value()},
            {"guard", guard_text(slot.guard)},
            {"since_ms", millis_of(slot.since)},
            {"overdue", slot.is_overdue},
            {"rebooted", slot.has_rebooted}};
  if (!slot.reason.empty()) json["reason"] = slot.reason;
  if (slot.deadline) json["deadline_ms"] = millis_of(*slot.deadline);
  return json;
}

/// What `work` gives, or the exit code of its failure.
template <class Work>
int with_lock(Session& session, const RebootFlags& flags, Work work) {
  RebootLock lock(session.client(), flags.group, flags.options);
  return work(lock, Wait{session.timeout(), {}});
}

// --- take, release ---

int run_take(Session& session, const RebootFlags& flags) {
  const auto got = take_reboot_slot(session, {flags.group, flags.options, flags.reason, flags.deadline, flags.wait});
  if (const int* const exit_code = std::get_if<int>(&got)) return *exit_code;
  const auto& slot = std::get<RebootSlot>(got);
  session.json() ? print_json(json_of(slot)) : static_cast<void>(std::puts(guard_text(slot.guard).c_str()));
  return exit_ok;
}

int run_release(Session& session, const RebootFlags& flags) {
  return with_lock(session, flags, [&](RebootLock& lock, const Wait& wait) {
    const auto mine = lock.mine(wait);
    if (!mine) return report(mine.error());
    if (*mine && !(*mine)->has_rebooted)
      return nothing_to_take("machine '" + (*mine)->machine +
                             "' has not rebooted since it acquired its slot; use 'reboot evict' to force the release");
    return told(session, lock.release(wait), "released");
  });
}

// --- status, groups ---

void print_status(const RebootStatus& status) {
  std::printf("%zu of %llu slots are in use%s", status.holders.size(), static_cast<unsigned long long>(status.slots),
              status.paused ? ", paused" : "");
  if (status.over_committed > 0) std::printf(", %llu too many", static_cast<unsigned long long>(status.over_committed));
  std::putchar('\n');
  std::vector<std::vector<std::string>> rows = {{"STATE", "MACHINE", "HOST", "TOKEN", "SINCE", "DEADLINE", "REASON"}};
  for (const RebootSlot& slot : status.holders)
    rows.push_back({slot.is_overdue ? "overdue" : "holds", slot.machine, slot.host, to_string(slot.token()), time_text(slot.since),
                    slot.deadline ? time_text(*slot.deadline) : "-", slot.reason});
  for (const recipes::Holder& waiter : status.waiters)
    rows.push_back({"waits", "-", waiter.owner, to_string(waiter.token), time_text(waiter.since), "-", waiter.note});
  print_table(rows);
}

int run_status(Session& session, const RebootFlags& flags) {
  return with_lock(session, flags, [&](RebootLock& lock, const Wait& wait) {
    const auto status = lock.status(wait);
    if (!status) return report(status.error());
    if (!session.json()) return print_status(*status), exit_ok;
    Json holders = Json::array();
    for (const RebootSlot& slot : status->holders) holders.push_back(json_of(slot));
    Json waiters = Json::array();
    for (const recipes::Holder& waiter : status->waiters) waiters.push_back(to_json(waiter));
    print_json({{"group", flags.group},
                {"slots", status->slots},
                {"paused", status->paused},
                {"over_committed", status->over_committed},
                {"holders", std::move(holders)},
                {"waiters", std::move(waiters)}});
    return static_cast<int>(exit_ok);
  });
}

/// The groups that somebody used: their keys go up to "//", if they have one.
Result<std::set<std::string>> groups_of(Session& session) {
  const std::string directory = "/conclave/reboot/";
  std::set<std::string> groups;
  RangeOp op;
  op.keys = Keys::prefix(directory);
  op.keys_only = true;
  while (true) {
    const auto page = session.client().range(op, {}, session.call());
    if (!page) return fail(page.error());
    for (const KeyValue& kv : page->kvs) groups.insert(kv.key.substr(directory.size(), kv.key.find("//") - directory.size()));
    if (!page->more) return groups;
    op.keys = Keys::range(page->next_key, "/conclave/reboot0");  // "0" comes after "/"
    op.at = page->header.revision;
  }
}

int run_groups(Session& session) {
  const auto groups = groups_of(session);
  if (!groups) return report(groups.error());
  if (session.json()) {
    print_json({{"groups", *groups}});
    return exit_ok;
  }
  for (const std::string& group : *groups) std::puts(group.c_str());
  return exit_ok;
}

// --- The command line ---

using Flags = std::shared_ptr<RebootFlags>;

CLI::App* add_group_verb(CLI::App& reboot, Run& run, const char* name, const char* text, const Flags& flags,
                         int (*work)(Session&, const RebootFlags&)) {
  CLI::App* verb = add_verb(reboot, run, name, text, flags, work);
  verb->add_option("GROUP", flags->group, "Name of the group of machines that share the reboot slots, such as racks/a")->required();
  return verb;
}

void add_machine_flags(CLI::App& verb, RebootFlags& flags) {
  verb.add_option("--machine", flags.options.machine, "ID of this machine (default: the content of /etc/machine-id)");
  verb.add_option("--boot", flags.options.boot, "ID of the current boot (default: the kernel's boot ID)");
}

void add_take(CLI::App& reboot, Run& run, const Flags& flags) {
  CLI::App* take =
      add_group_verb(reboot, run, "take",
               "Acquire a reboot slot for this machine and print its guard; the slot is held across the reboot",
               flags, run_take);
  take->add_option("--reason", flags->reason, "Reason for the reboot, shown in 'reboot status'");
  add_duration(*take, "--deadline", flags->deadline,
               "Expected duration of the reboot; after it 'reboot status' shows the machine as overdue, but the slot stays held "
               "(default: the group's deadline)");
  add_duration(*take, "--wait", flags->wait, "Exit with code 3 after waiting this long (default: wait forever)");
  take->add_option("--slots", flags->options.slots, "Number of slots, if this call creates the group")->capture_default_str();
  take->add_option("--host", flags->options.host, "Host name shown in 'reboot status' (default: this machine's host name)");
  add_machine_flags(*take, *flags);
}

int run_evict(Session& session, const RebootFlags& flags) {
  return with_lock(session, flags, [&](RebootLock& lock, const Wait& wait) {
    const auto status = lock.status(wait);
    if (!status) return report(status.error());
    const auto is_meant = [&](const RebootSlot& slot) { return slot.machine == flags.evicted; };
    if (std::none_of(status->holders.begin(), status->holders.end(), is_meant))
      return nothing_to_take("machine '" + flags.evicted + "' holds no slot in this group");
    return told(session, lock.evict(flags.evicted, wait), "evicted");
  });
}
int run_pause(Session& session, const RebootFlags& flags) {
  const auto view = locksmith::Group(session.client(), flags.group).status({session.timeout(), {}});
  if (!view) return report(view.error());
  if (!locksmith::is_in_use(*view))
    program::print_error("conclavectl", "warning: no machine has used group '" + flags.group + "'; see 'conclavectl reboot groups'");
  return with_lock(session, flags, [&](RebootLock& lock, const Wait& wait) { return told(session, lock.pause(wait), "paused"); });
}
int run_resume(Session& session, const RebootFlags& flags) {
  return with_lock(session, flags, [&](RebootLock& lock, const Wait& wait) { return told(session, lock.resume(wait), "resumed"); });
}
int run_budget(Session& session, const RebootFlags& flags) {
  locksmith::Group group(session.client(), flags.group);
  const auto view = group.status({session.timeout(), {}});
  if (!view) return report(view.error());
  if (view->policy.slots.kind == locksmith::Amount::Kind::percent) {  // RebootLock would leave the percentage in force
    const auto policy = group.set_max(flags.budget, "conclavectl", {session.timeout(), {}});
    return policy ? told(session, {}, "resized") : report(policy.error());
  }
  return with_lock(session, flags,
                   [&](RebootLock& lock, const Wait& wait) { return told(session, lock.resize(flags.budget, wait), "resized"); });
}

}  // namespace

void add_reboot(CLI::App& app, Run& run) {
  CLI::App* reboot = app.add_subcommand("reboot", "Limit how many machines of a group reboot at the same time");
  reboot->require_subcommand(1);
  const auto flags = std::make_shared<RebootFlags>();
  add_take(*reboot, run, flags);
  add_machine_flags(*add_group_verb(*reboot, run, "release",
                              "Release this machine's slot, if it holds one; exit with code 3 if it has not rebooted yet",
                              flags, run_release),
                    *flags);
  add_group_verb(*reboot, run, "status", "Show the machines that hold a slot or wait for one", flags, run_status);
  add_group_verb(*reboot, run, "evict", "Force the release of a machine's slot; exit with code 3 if it holds none", flags,
                 run_evict)
      ->add_option("MACHINE", flags->evicted, "Machine ID, as shown by 'reboot status'")
      ->required();
  add_group_verb(*reboot, run, "pause", "Stop granting slots; current holders keep theirs", flags, run_pause);
  add_group_verb(*reboot, run, "resume", "Resume granting slots after a pause", flags, run_resume);
  add_group_verb(*reboot, run, "budget", "Change how many machines may reboot at a time", flags, run_budget)
      ->add_option("SLOTS", flags->budget, "New number of slots, 0 to 1000")
      ->required();
  reboot->add_subcommand("groups", "List all reboot groups")->callback([&run] { run = run_groups; });
}

}  // namespace conclave::ctl
