#include "stall_detector.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {

void StallDetector::tick() {
  const raft::Status raft = context_.core.status();
  const bool leads = context_.core.is_leader();
  const bool progressed = std::exchange(committed_, raft.committed) != raft.committed;
  const bool is_due = leads && (raft.last > raft.committed || proposals_.has_pending());
  waited_ticks_ = is_due && !progressed ? waited_ticks_ + 1 : 0;
  const Config& config = context_.config;
  if (waited() >= config.commit_patience()) {
    holds_until_ = context_.now + std::min(waited() - config.commit_patience() + config.tick, 2 * config.election_timeout);
  } else if (!proposals_.has_pending()) {
    holds_until_ = {};
  }
  const bool was_alarmed = std::exchange(alarmed_, waited() >= 2 * context_.config.election_timeout);
  if (alarmed_ && !was_alarmed)
    context_.log.warning(
        "nothing commits",
        {{"committed", raft.committed.value()}, {"last", raft.last.value()}, {"on_own_disk", raft.durable.value()}});
  if (was_alarmed && progressed) context_.log.info("commits go on", {{"committed", raft.committed.value()}});

  if (proposals_.disk_hangs() && context_.now >= next_warning_) {
    next_warning_ = context_.now + std::chrono::minutes(1);
    context_.log.warning("a write of the log hangs", {{"last", raft.last.value()}, {"on_own_disk", raft.durable.value()}});
  }
  // Heartbeats name no commit beyond what this member has stored, but a read index does.
  const bool hangs = !leads && (proposals_.disk_hangs() || context_.disk_exhausted);
  if ((hangs || left_behind_) && context_.now >= next_question_) {
    next_question_ = context_.now + context_.config.heartbeat_interval;
    reads_.confirm_then([] {});
  }
  const bool lacks_entries = reads_.leaders_index() > raft.last;
  const bool snapshot_is_slow = awaits_snapshot() && context_.now - snapshot_began_ >= config.election_timeout;
  // Without a leader it cannot catch up, and must let an operator log in to recover the cluster.
  const bool catches_up = context_.other_leader() && (snapshot_is_slow || (left_behind_ && lacks_entries));
  left_behind_ = (hangs && lacks_entries) || catches_up;
}

void StallDetector::on_snapshot_chunk(Index last) {
  if (!awaits_snapshot()) snapshot_began_ = context_.now;
  snapshot_last_ = last;
}

}  // namespace conclave::engine
