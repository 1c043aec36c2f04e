#include <algorithm>
#include <utility>

#include "actions.hpp"
#include "conclave/backup/recipe_keys.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/restore/part.hpp"

namespace conclave::restore {
namespace {

/// Takes the keys under `prefix` out of the plan. False: it had none.
bool spare(PartPlan& plan, const std::string& prefix) {
  const auto changes = std::erase_if(plan.changes, [&](const rollback::Change& change) { return change.key.starts_with(prefix); });
  return changes + std::erase_if(plan.leased, [&](const std::string& key) { return key.starts_with(prefix); }) != 0;
}

int apply_part(const Flags& flags, const RestoredState& state, PartPlan plan, Client& client) {
  rollback::Options options{.skip_changed = flags.skip_changed};
  options.on_split = [count = plan.changes.size()] {
    print_note(std::to_string(count) + " keys do not fit one transaction: they are written in batches, which is not atomic");
  };
  options.on_skipped = [](const rollback::Change& change) {
    print_note("skipped: '" + change.key + "' was modified concurrently");
  };
  const rollback::Outcome outcome = rollback::apply(client, std::move(plan.changes), options);
  if (outcome.error) {
    // A continuous backup grows, and --to-time 10m moves, so the same words may mean another state the next time.
    const bool may_move = state.span && !flags.to_revision;
    print_note(rollback::explain_failure(outcome) +
               (may_move ? "; --to-revision " + to_string(state.meta.revision) + " selects the same state again" : ""));
    return exit_failed;
  }
  if (outcome.transactions > 0) print_note("wrote " + rollback::describe_writes(outcome));
  command_line::write_output(outcome.skipped == 0 ? "Done.\n"
                                                  : "Done, except for " + std::to_string(outcome.skipped) + " skipped.\n");
  return 0;
}

}  // namespace

int restore_part(const Flags& flags, const RestoredState& state) {
  auto client = program::open_client(flags.connection, program_name);
  if (!client) return report_error(client.error());
  const auto rules = client->access_list();
  if (!rules) return report_error(rules.error());
  const auto self = std::ranges::find(rules->users, flags.connection.user, &AccessUser::name);
  const std::string home = self == rules->users.end() ? std::string() : self->home;
  if (!home.empty())
    print_note("the prefix and the keys are relative to '" + home + "', the namespace of user " + flags.connection.user);
  auto plan = plan_part(state, {*flags.prefix, home, flags.with_leases, flags.apply}, *client);
  if (!plan) return report_error(plan.error());
  for (const std::string& prefix : recipe_keys::spared_prefixes(Keys::prefix(*flags.prefix), rules->users, flags.connection.user))
    if (spare(*plan, prefix)) print_note(recipe_keys::spared_note(prefix));
  if (plan->keys_in_backup == 0) print_note("warning: the backup has no key under '" + home + *flags.prefix + "'");
  const char* const why = flags.with_leases ? ", whose lease has expired or was revoked\n" : ", which was attached to a lease\n";
  for (const std::string& key : plan->leased) command_line::write_output("leave out " + key + why);
  for (const auto& change : plan->changes) command_line::write_output((change.value ? "put " : "delete ") + change.key + "\n");
  if (plan->changes.empty()) command_line::write_output(plan->leased.empty() ? "Nothing differs.\n" : "Nothing else differs.\n");
  if (!plan->leased.empty() && !flags.with_leases) print_note("--with-leases also restores the keys whose lease is still alive");
  if (plan->changes.empty() || !flags.apply) return 0;
  static_cast<void>(command_line::flush_output());  // main reports a failure
  return apply_part(flags, state, std::move(*plan), *client);
}

}  // namespace conclave::restore
