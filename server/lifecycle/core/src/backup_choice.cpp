#include "conclave/lifecycle_core/backup_choice.hpp"

#include <algorithm>

#include "conclave/lifecycle_core/diagnosis.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {

bool may_continue(std::span<const BackupTimeline> timelines, const StateCopy& lineage) {
  if (mutants::continue_only_recovered && !lineage.recovered) return false;
  for (auto timeline = timelines.rbegin(); timeline != timelines.rend() && !lineage.parent.is_zero(); ++timeline) {
    StateCopy stored = timeline->copy;
    if (stored.cluster.is_zero()) stored.cluster = lineage.parent_cluster;  // the names of files give only the timeline
    if (!stored.timeline.is_zero() && is_child_of(lineage, stored)) return true;
    if (timeline->copy.branch.first_revision >= lineage.branch.first_revision) return false;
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
    } else if (!timelines[next].copy.recovered) {
      // Only a recovery has made sure that the earlier cluster had no quorum. That cluster counts if it has outlived the others.
      for (BackupTimeline& later : timelines.subspan(next)) {
        later.copy.standing = Standing::disputed;
        if (later.copy.millis >= earlier.millis) earlier.standing = Standing::disputed;
      }
      return;
    }
  }
}

DrillSuspicion suspect_drill(const Survey& survey, const Diagnosis& diagnosis) {
  const StateCopy& newest = diagnosis.newest.value();
  if (newest.kind != StateCopy::Kind::backup) return {};
  const StateCopy* survivor = nullptr;
  bool is_disputed = false;
  for (const StateCopy& copy : diagnosis.copies) {
    is_disputed = is_disputed || copy.standing == StateCopy::Standing::disputed;
    if (copy.kind != StateCopy::Kind::member) continue;
    if (is_same_history(copy, newest)) return {};
    survivor = &copy;
  }
  if (is_disputed && newest.standing != StateCopy::Standing::current)
    return {"the cluster has no quorum, and its backup does not show which history counts: " + survey.backup_problem, true};

  // A drill that began while production was down leaves no overlap. Only its machines tell it from a real restore.
  const auto is_reached = [&](const ListedMember& member) { return std::ranges::count(survey.reached, member) != 0; };
  const bool has_predecessor = std::ranges::count(survey.stored, StateCopy::Standing::superseded, &StateCopy::standing) != 0;
  if (newest.recovered || !has_predecessor || survey.recorded.empty() || std::ranges::any_of(survey.recorded, is_reached))
    return {};
  const ListedMember& other = survey.recorded.front();
  const std::string reason = name_of(newest) + " belongs to a cluster on other machines, such as " + other.name + " at " +
                             other.peer_address + "; if that was a restore drill, ";
  if (survivor == nullptr) return {reason + "first move that directory and its successor file out of the backup"};
  return {reason + "run `conclavectl recover --keep " + survivor->holder + "`; if it has replaced this cluster, move the data of " +
              survivor->holder + " away",
          true};
}

}  // namespace conclave::lifecycle
