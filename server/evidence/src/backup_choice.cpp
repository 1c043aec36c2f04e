#include "conclave/evidence/backup_choice.hpp"

#include "mutants.hpp"

namespace conclave::evidence {

bool may_continue(std::span<const BackupTimeline> timelines, const History& history) {
  if (!history.has_parent() || (mutants::continue_only_recovered && !history.is_recovered())) return false;
  const Fork fork = history.fork();
  for (auto timeline = timelines.rbegin(); timeline != timelines.rend(); ++timeline) {
    HistoryId stored = timeline->copy.history;
    if (stored.cluster.is_zero()) stored.cluster = fork.parent.cluster;  // the names of files give only the timeline
    if (!stored.timeline.is_zero() && is_child_of(history, stored)) return true;
    if (timeline->copy.history.fork().branch.first_revision >= fork.branch.first_revision) return false;
  }
  return false;
}

void rank_timelines(std::span<BackupTimeline> timelines) {
  using Standing = StateCopy::Standing;
  for (BackupTimeline& timeline : timelines) timeline.copy.standing = Standing::current;
  for (std::size_t next = 1; next < timelines.size(); ++next) {
    StateCopy& earlier = timelines[next - 1].copy;
    if (!timelines[next].overlaps) {
      earlier.standing = Standing::superseded;
    } else if (!timelines[next].copy.history.is_recovered()) {
      // Only a recovery has made sure that the earlier cluster had no quorum. That cluster counts if it has outlived the others.
      for (BackupTimeline& later : timelines.subspan(next)) {
        later.copy.standing = Standing::disputed;
        if (later.copy.millis >= earlier.millis) earlier.standing = Standing::disputed;
      }
      return;
    }
  }
}

}  // namespace conclave::evidence
