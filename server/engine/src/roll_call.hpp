#pragma once

#include <algorithm>
#include <span>

#include "context.hpp"
#include "mutants.hpp"

namespace conclave::engine {

/// Which members have answered the leader since a certain moment. One that has just died counts as active for an election timeout,
/// and a change of the voters that relies on it would stop the cluster.
class RollCall {
 public:
  /// The member leads.
  explicit RollCall(Context& context)
      : context_(&context),
        term_(context.core.term()),
        round_(context.core.request_heartbeats()),
        deadline_(context.now + context.config.election_timeout) {}

  [[nodiscard]] bool has_answered(MemberId member) const {
    if (member == context_->config.self) return true;
    const raft::Status status = context_->core.status();
    const auto peer = std::ranges::find(status.peers, member, &raft::PeerStatus::id);
    if (status.term != term_ || peer == status.peers.end()) return false;
    return mutants::skip_roll_call ? peer->active : peer->round >= round_;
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
  std::uint64_t round_;
  Instant deadline_;
};

}  // namespace conclave::engine
