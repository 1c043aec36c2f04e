#pragma once

#include <algorithm>
#include <span>

#include "context.hpp"
#include "mutants.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Which members are sound: they have stored an entry that the leader appended after the question. A member that has just died
/// counts as active for an election timeout, and one whose disk is full or hangs answers heartbeats for ever. A change of the
/// voters that relied on either would stop the cluster.
class RollCall {
 public:
  /// The member leads.
  RollCall(Context& context, Proposals& proposals)
      : context_(&context),
        term_(context.core.term()),
        asked_at_(context.core.status().last),
        deadline_(context.now + context.config.election_timeout) {
    // This command changes nothing. If the log refuses it now, any other entry serves as well.
    static_cast<void>(proposals.propose_ahead({context.ports.batches.expire_leases({})}));
  }

  [[nodiscard]] bool has_answered(MemberId member) const {
    const raft::Status status = context_->core.status();
    if (status.term != term_) return false;
    if (context_->peers[member].disk_full && !mutants::skip_roll_call) return false;  // its reserve may end at any time
    if (member == context_->config.self) return status.durable > asked_at_ || mutants::skip_roll_call;
    const auto peer = std::ranges::find(status.peers, member, &raft::PeerStatus::id);
    if (peer == status.peers.end()) return false;
    // An entry that came in a snapshot does not prove that the member can write its log.
    return mutants::skip_roll_call ? peer->active : peer->has_appended && peer->match > asked_at_;
  }
  [[nodiscard]] bool has_quorum_of(std::span<const raft::Member> voters) const {
    return std::ranges::count_if(voters, [&](const raft::Member& voter) { return has_answered(voter.id); }) >
           std::ssize(voters) / 2;
  }
  /// Whoever has not answered by now counts as down.
  [[nodiscard]] bool is_over() const {
    return context_->now >= deadline_ || !context_->core.is_leader() || context_->core.term() != term_;
  }

 private:
  const Context* context_;
  Term term_;
  Index asked_at_;
  Instant deadline_;
};

}  // namespace conclave::engine
