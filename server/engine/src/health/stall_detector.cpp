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
  const Health health = context_.health.current();
  const bool stalled = waited() >= 2 * config.election_timeout;
  context_.health.set_commit_stalled(stalled);
  if (stalled && !health.commit_stalled)
    context_.log.warning(
        "nothing commits",
        {{"committed", raft.committed.value()}, {"last", raft.last.value()}, {"on_own_disk", raft.durable.value()}});
  if (health.commit_stalled && progressed) context_.log.info("commits go on", {{"committed", raft.committed.value()}});

  if (health.disk_hangs && context_.now >= next_warning_) {
    next_warning_ = context_.now + std::chrono::minutes(1);
    context_.log.warning("a write of the log hangs", {{"last", raft.last.value()}, {"on_own_disk", raft.durable.value()}});
  }
  // Heartbeats name no commit beyond what this member has stored, but a read index does.
  const bool hangs = !leads && (health.disk_hangs || health.disk_space.exhausted);
  if ((hangs || health.left_behind) && context_.now >= next_question_) {
    next_question_ = context_.now + context_.config.heartbeat_interval;
    reads_.confirm_then([] {});
  }
  const bool lacks_entries = reads_.leaders_index() > raft.last;
  const bool snapshot_is_slow =
      health.awaits_snapshot && context_.now - context_.health.snapshot_began() >= config.election_timeout;
  // Without a leader it cannot catch up, and must let an operator log in to recover the cluster.
  const bool catches_up = context_.other_leader() && (snapshot_is_slow || (health.left_behind && lacks_entries));
  // It lasts until this member has caught up, since a disk that finishes a flush now and then serves clients no better.
  context_.health.set_left_behind((hangs && lacks_entries) || catches_up);
}

}  // namespace conclave::engine
