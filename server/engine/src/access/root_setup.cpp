#include "root_setup.hpp"

namespace conclave::engine {
namespace {

constexpr Duration root_retry_pause = milliseconds(100);

}  // namespace

bool is_root_due(const Context& context) {
  if (context.config.root_password.empty()) return false;
  const mvcc::Machine& machine = *context.machine;
  // A restore raises the revision of an empty store too. Any other cluster has been in use, even if nothing is left of that.
  const bool was_used = machine.revision() > Revision(1) && context.timeline.restored_from != Revision(1);
  return !was_used && mvcc::is_new_cluster(machine.revision(), machine.compacted(), machine.key_count(), machine.access());
}

Result<void> RootSetup::check_done() const {
  if (!is_root_due(context_)) return {};
  // After a crash this may be an old cluster whose log has not been applied yet.
  if (!context_.core.leader()) return fail(Errc::no_leader, "no leader is known; check that a quorum is running");
  return fail(Errc::no_leader, "this member serves no requests until access control is on (--root-password-file); retry later");
}

void RootSetup::tick() {
  if (context_.config.root_password.empty() || !context_.core.leader()) return;
  if (!is_root_due(context_)) return warn_if_disabled();
  if (in_flight_ || context_.now < next_try_) return;
  in_flight_ = true;
  if (!verifier_.empty()) return submit();
  context_.ports.passwords.make(ticket, context_.config.root_password);
}

void RootSetup::on_password_done(const PasswordDone& done) {
  if (done.token != ticket) return;
  in_flight_ = false;
  if (done.ok) verifier_ = done.verifier;
}

void RootSetup::submit() {
  mvcc::AccessChange change;
  change.verb = mvcc::AccessVerb::create_root;
  change.verifier = verifier_;
  // The outcome does not matter: the state shows whether any member has succeeded.
  proposals_.submit({Identity::of_member(), context_.ports.batches.access_change(change), true, false, std::nullopt},
                    [this](const Outcome&) {
                      in_flight_ = false;
                      next_try_ = context_.now + root_retry_pause;
                    });
}

void RootSetup::warn_if_disabled() {
  if (context_.machine->access().enabled) warned_ = false;
  if (context_.machine->access().enabled || warned_) return;
  // An entry that is still to be applied may turn it on.
  if (context_.machine->applied() < context_.core.status().last || context_.machine->meta().applied_term < context_.core.term())
    return;
  warned_ = true;
  context_.log.warning("access control is off",
                       {{"why", "--root-password-file turns it on only in a new cluster; run `conclavectl auth enable`"}});
}

}  // namespace conclave::engine
