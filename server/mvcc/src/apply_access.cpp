#include <utility>

#include "apply_run.hpp"
#include "machine_state.hpp"

namespace conclave::mvcc {

/// Whoever asks is known, or nobody has to be. What a session remembers is for those alone who have opened it.
Result<void> ApplyRun::identify(const Command& command) {
  rights_ = nullptr;
  user_ = command.envelope.identity;
  if (!state_.access.settings().enabled) return {};
  const bool of_leader =
      std::holds_alternative<ExpireLeases>(command.body) || std::holds_alternative<SetMachineVersion>(command.body);
  const Envelope& envelope = command.envelope;
  const Caller caller{envelope.identity, of_leader ? credential_of_member : envelope.auth_revision};
  Result<const Rights*> rights = state_.access.rights_of(caller);
  if (!rights.has_value()) return fail(rights.error());
  rights_ = *rights;
  return {};
}

Result<void> ApplyRun::check_access(const Command& command) const {
  if (rights_ == nullptr || rights_->root) return {};
  return AccessCheck(*rights_, state_.leases).command(command);
}

bool ApplyRun::may_use_session(const LeaseRow& session) const {
  return rights_ == nullptr || rights_->root || session.user.empty() || session.user == rights_->user;
}

Result<ResponseBody> ApplyRun::body(const AccessChange& change) {
  if (change.verb == AccessVerb::token_renew && state_.meta.machine_version >= renewable_tokens_since) {
    const ClusterTime signed_until = cluster_time_from_millis(static_cast<std::int64_t>(change.rate));
    auto renewed =
        state_.access.renew_token(change.user, signed_until, state_.meta.stamp, state_.config.limits, result_.delta.changes);
    if (!renewed.has_value()) return fail(renewed.error());
    return Done{};
  }
  if (change.verb == AccessVerb::create_root && state_.meta.machine_version >= create_root_since) {
    if (!is_new_cluster(state_.meta.revision, state_.meta.compacted, state_.kv.keys().size(), state_.access.settings()))
      return Done{};
    AccessChange step = change;
    step.user = step.role = root_name;
    for (const AccessVerb verb : {AccessVerb::user_add, AccessVerb::user_grant, AccessVerb::enable}) {
      step.verb = verb;
      if (auto done = body(step); !done.has_value()) return done;
    }
    return Done{};
  }
  if (auto done = state_.access.change(change, state_.config.limits, result_.delta.changes); !done.has_value())
    return fail(done.error());
  rights_ = nullptr;
  if (change.verb == AccessVerb::quota_set) {
    state_.quotas.set({std::string(change.keys.begin), change.bytes, change.keys_max, change.leases, change.watches},
                      state_.kv.keys());
  }
  if (change.verb == AccessVerb::quota_remove) state_.quotas.remove(change.keys.begin);
  const bool moves_leases = change.verb == AccessVerb::quota_set || change.verb == AccessVerb::user_home ||
                            change.verb == AccessVerb::user_remove || change.verb == AccessVerb::user_add;
  if (moves_leases) count_leases(state_);
  return Done{};
}

}  // namespace conclave::mvcc
