#include "conclave/raft/log_loss.hpp"

#include "activities.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/rare_branch.hpp"

/// A member that lacks entries which it had acknowledged: how it withdraws, and how its leader learns of that.
namespace conclave::raft {
namespace {

/// A leader gives up one election timeout after it last heard a quorum, and the reports may count as that for half a timeout.
constexpr std::uint64_t replaceable_after_timeouts = 2;

/// No append is refused at index zero, and the answer to an old term has no hint.
void report_log_loss(Parts& p, MemberId leader) {
  send_when_durable(p, leader,
                    AppendReply{.term = p.hard.term, .accepted = false, .last = Index(), .hint = {Term(), p.loss->acknowledged}});
}

}  // namespace

std::optional<LogLoss> log_loss(const Core& core) { return core.parts().loss; }

void withdraw(Parts& p, MemberId leader) {
  CONCLAVE_ASSERT(!p.loss && !p.following.acknowledged.is_zero());
  CONCLAVE_RARE_BRANCH("raft: a member lacks entries that it acknowledged");
  p.loss = LogLoss{.acknowledged = p.following.acknowledged, .last = p.log.last(), .replaceable = false};
  p.loss_tick = p.ticks;
  become_follower(p, p.hard.term, std::nullopt);
  report_log_loss(p, leader);
}

void receive_withdrawn(Parts& p, MemberId from, const Message& message) {
  const auto* heartbeat = std::get_if<Heartbeat>(&message);
  if (heartbeat == nullptr || heartbeat->term < p.hard.term) return;
  const std::uint64_t elapsed = p.ticks - p.loss_tick;
  // The report may be lost, so it is repeated. But not for long: it makes an older leader count this member as alive.
  if (heartbeat->term == p.hard.term && 2 * elapsed < p.config.election_timeout_ticks) report_log_loss(p, from);
  if (elapsed >= replaceable_after_timeouts * p.config.election_timeout_ticks) p.loss->replaceable = true;
}

bool reports_log_loss(const AppendReply& m) { return !m.accepted && m.last.is_zero() && !m.hint.index.is_zero(); }

}  // namespace conclave::raft
