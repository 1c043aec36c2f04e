#include "root_setup.hpp"

#include <algorithm>

namespace conclave::engine {
namespace {

constexpr Duration root_retry_pause = milliseconds(100);

/// Whether only the expiry of leases has changed keys after `first`. The history in memory shows that, also after a restart.
bool is_unwritten_since(const mvcc::Machine& machine, Revision first) {
  if (machine.revision() < first || machine.window_start() > first.next()) return false;
  const auto is_expiry = [](const mvcc::Event& event) { return event.cause == mvcc::EventCause::lease_expired; };
  // From the newest revision on, which in a cluster that is in use is most often a client's.
  for (Revision at = machine.revision(); at > first; at = at.prev()) {
    const auto batches = machine.events_from(at, 1);
    if (batches.empty() || !std::ranges::all_of(batches.front()->events, is_expiry)) return false;
  }
  return true;
}

/// Whether AccessVerb::create_root has an effect.
bool is_blank(const mvcc::Machine& machine) {
  return mvcc::is_new_cluster(machine.revision(), machine.compacted(), machine.key_count(), machine.access());
}

}  // namespace

bool is_root_due(const Context& context) {
  const mvcc::Machine& machine = *context.machine;
  if (context.config.root_password.empty() || machine.user(mvcc::root_name) != nullptr) return false;
  if (machine.revision() <= Revision(1) && is_blank(machine)) return true;
  const Revision first = context.timeline.branch.first_revision;  // zero unless the timeline began with an earlier state
  return !first.is_zero() && is_unwritten_since(machine, first) &&
         machine.access_list(Identity::of_member().caller()).users.empty();
}

Result<void> RootSetup::check_done() const {
  if (!is_root_due(context_)) return {};
  // After a crash this may be an old cluster whose log has not been applied yet.
  if (!context_.core.leader()) return fail(Errc::no_leader, "no leader is known; check that a quorum is running");
  return fail(Errc::no_leader,
              "this member serves no requests until access control is on; retry later, and if this lasts, check that the leader "
              "has --root-password-file too");
}

void RootSetup::tick() {
  if (context_.config.root_password.empty() || !context_.core.leader()) return;
  if (!is_root_due(context_)) return warn_if_disabled();
  if (in_flight_ || context_.now < next_try_) return;
  if (verifier_.empty()) {
    in_flight_ = true;
    return context_.ports.passwords.make(ticket, context_.config.root_password);
  }
  is_blank(*context_.machine) ? submit() : append_as_leader();
}

void RootSetup::on_password_done(const PasswordDone& done) {
  if (done.token != ticket) return;
  in_flight_ = false;
  if (done.ok) verifier_ = done.verifier;
}

Bytes RootSetup::command(mvcc::AccessVerb verb) const {
  mvcc::AccessChange change;
  change.verb = verb;
  if (verb == mvcc::AccessVerb::user_add || verb == mvcc::AccessVerb::user_grant) change.user = mvcc::root_name;
  if (verb == mvcc::AccessVerb::user_grant) change.role = mvcc::root_name;
  if (verb == mvcc::AccessVerb::user_add || verb == mvcc::AccessVerb::create_root) change.verifier = verifier_;
  return context_.ports.batches.access_change(change);
}

void RootSetup::submit() {
  in_flight_ = true;
  // The outcome does not matter: the state shows whether any member has succeeded.
  proposals_.submit({Identity::of_member(), command(mvcc::AccessVerb::create_root), true, false, std::nullopt},
                    [this](const Outcome&) {
                      in_flight_ = false;
                      next_try_ = context_.now + root_retry_pause;
                    });
}

/// These commands have no condition, so a late copy of them would undo an `auth disable`. There is none: they are never forwarded
/// or sent again, and a leader appends them only if it has applied the entries of earlier terms and its own previous attempt.
void RootSetup::append_as_leader() {
  const mvcc::Machine& machine = *context_.machine;
  const Term term = context_.core.term();
  if (!context_.core.is_leader() || machine.meta().applied_term != term) return;
  if (appended_.term == term && machine.applied() < appended_.index) return;
  using Verb = mvcc::AccessVerb;
  if (proposals_.propose_ahead({command(Verb::user_add), command(Verb::user_grant), command(Verb::enable)}))
    appended_ = {term, context_.core.status().last};
  next_try_ = context_.now + root_retry_pause;
}

void RootSetup::warn_if_disabled() {
  if (context_.machine->access().enabled) warned_ = false;
  if (context_.machine->access().enabled || warned_) return;
  // An entry that is still to be applied may turn it on.
  if (context_.machine->applied() < context_.core.status().last || context_.machine->meta().applied_term < context_.core.term())
    return;
  warned_ = true;
  context_.log.warning(
      "access control is off",
      {{"why", "--root-password-file turns it on only in a new timeline that has no users; run `conclavectl auth enable`"}});
}

}  // namespace conclave::engine
