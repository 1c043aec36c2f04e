#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "paged_delete.hpp"
#include "past_events.hpp"
#include "print.hpp"
#include "recipe_keys.hpp"
#include "undo_plan.hpp"

namespace conclave::ctl {
namespace {

struct UndoFlags {
  std::string revisions, prefix;
  bool dry_run = false, skip_changed = false;
};

void print_notice(const std::string& line) { program::print_error("conclavectl", line); }

/// Prints the first few conflicting keys, or all of them in a dry run.
int refuse_conflicts(const UndoFlags& flags, const RevisionRange& range, const UndoPlan& plan) {
  constexpr std::size_t conflicts_shown_max = 10;
  for (std::size_t i = 0; i < plan.conflicts.size() && (flags.dry_run || i < conflicts_shown_max); ++i)
    print_notice(plan.conflicts[i]);
  print_notice(std::to_string(plan.conflicts.size()) + " of " + std::to_string(plan.keys()) + " keys of " + text_of(range) +
               " were changed since or have lost their lease; nothing was done. Use --skip-changed to undo the other keys");
  return exit_condition;
}

void warn_of_other_pages(Session& session, const UndoFlags& flags, Revision revision, Revision now) {
  const auto whole = guess_paged_delete(session, flags.prefix, revision, now);
  if (!whole) return;
  print_notice("warning: revision " + to_string(revision) + " seems to be only one batch of a deletion of " +
               std::to_string(whole->keys) + " keys; to undo all of it, run: " + undo_command(*whole));
}

int list_undo(const Session& session, const UndoPlan& plan) {
  if (!session.json()) {
    for (const auto& change : plan.changes) command_line::write_output((change.value ? "restore " : "delete ") + change.key + "\n");
    return exit_ok;
  }
  Json changes = Json::array();
  for (const auto& change : plan.changes)
    changes.push_back({{"action", change.value ? "restore" : "delete"}, {"key", to_base64(change.key)}});
  print_json({{"keys", plan.changes.size()}, {"changes", std::move(changes)}});
  return exit_ok;
}

int write_undo(Session& session, const UndoFlags& flags, UndoPlan plan, const Header& now) {
  rollback::Options options{.timeout = session.timeout(), .skip_changed = flags.skip_changed};
  options.on_split = [count = plan.changes.size()] {
    print_notice(std::to_string(count) + " keys do not fit one transaction: they are written in batches, which is not atomic");
  };
  options.on_skipped = [](const rollback::Change& change) { print_notice("skipped: '" + change.key + "' was changed meanwhile"); };
  options.on_committed = [&](std::span<const rollback::Change> batch) {
    if (session.json()) return;
    for (const auto& change : batch) command_line::write_output((change.value ? "restored " : "deleted ") + change.key + "\n");
    static_cast<void>(command_line::flush_output());  // a reader that has gone must not leave the undo half done
  };
  const rollback::Outcome outcome = rollback::apply(session.client(), std::move(plan.changes), options);
  if (outcome.error) {
    print_notice(rollback::explain_failure(outcome));
    return outcome.error->code == Errc::fenced && outcome.committed == 0 ? exit_condition : exit_error;
  }
  if (outcome.transactions > 1) print_notice("wrote " + rollback::describe_writes(outcome));
  if (session.json())
    print_json({{"header", to_json(outcome.transactions == 0 ? now : outcome.last)},
                {"keys", outcome.committed},
                {"transactions", outcome.transactions},
                {"already_undone", plan.undone},
                {"skipped", outcome.skipped + plan.conflicts.size() + plan.expired.size()}});
  return exit_ok;
}

int run_undo(Session& session, const UndoFlags& flags) {
  const auto range = parse_revision_range(flags.revisions);
  if (!range) return usage_error(range.error().context);
  const auto now = header_now(session, flags.prefix);
  if (!now) return report(now.error());
  if (range->last > now->revision) return usage_error("there is no revision " + to_string(range->last) + " yet");
  auto plan = plan_undo(session, *range, flags.prefix);
  if (!plan) return report(plan.error());
  for (const std::string& prefix : plan->spared) note_spared(prefix);
  if (plan->keys() == 0)
    return usage_error(text_of(*range) + (plan->spared.empty() ? " changed no key" : " changed no other key") +
                       (flags.prefix.empty() ? "" : " under '" + flags.prefix + "'"));
  const bool is_single = flags.revisions.find("..") == std::string::npos;
  if (is_single && plan->deletes_only) warn_of_other_pages(session, flags, range->first, now->revision);

  if (!plan->conflicts.empty() && !flags.skip_changed) {
    if (flags.dry_run) list_undo(session, *plan);
    return refuse_conflicts(flags, *range, *plan);
  }
  for (const std::string& why : plan->conflicts) print_notice("skipped: " + why);
  for (const std::string& why : plan->expired) print_notice("skipped: " + why);
  if (plan->expired.size() == plan->keys())
    return report({Errc::lease_not_found,
                   "the keys of " + text_of(*range) + " were attached to leases that no longer exist; nothing was done"});
  // One small revision is undone atomically, so a second run has nothing to resume: like any guarded write it fails its condition.
  if (is_single && plan->undone == plan->keys() && plan->keys() <= rollback::transaction_keys_max && !flags.skip_changed) {
    print_notice("the keys of " + text_of(*range) + " were changed since and already have their earlier values; nothing was done");
    return exit_condition;
  }
  if (plan->undone > 0)
    print_notice(std::to_string(plan->undone) + " of " + std::to_string(plan->keys()) + " keys already have their earlier values");
  return flags.dry_run ? list_undo(session, *plan) : write_undo(session, flags, std::move(*plan), *now);
}

}  // namespace

void add_undo(CLI::App& app, Run& run) {
  auto flags = std::make_shared<UndoFlags>();
  CLI::App* undo = add_verb(app, run, "undo", "Revert the key changes of a revision or a range of revisions", flags, run_undo);
  undo->footer(
      "Up to 128 keys are reverted atomically, more in batches. If undo is interrupted, run it again.\n"
      "Locks, queues and the other keys under /conclave/ are reverted only if --prefix begins with /conclave/.");
  undo->add_option("REVISION", flags->revisions, "Revision as printed by 'conclavectl log', or a range FIRST..LAST")->required();
  undo->add_option("--prefix", flags->prefix, "Revert only keys that start with this prefix");
  undo->add_flag("--dry-run", flags->dry_run, "List the keys that would be reverted, without changing them");
  undo->add_flag("--skip-changed", flags->skip_changed, "Skip keys that were modified later, instead of exiting with code 3");
}

}  // namespace conclave::ctl
