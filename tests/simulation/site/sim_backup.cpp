#include "site/sim_backup.hpp"
#include <algorithm>

namespace conclave::sim {

void SimBackup::upload(SavedState saved) {
  StateCopy copy = restore::copy_of(saved.data);
  copy.kind = StateCopy::Kind::backup;
  copy.place = "b/" + std::to_string(saved.life->number);
  for (Timeline& own : timelines_) {
    if (own.copy.history.cluster != copy.history.cluster) continue;
    if (copy.index > own.copy.index) own = {copy, std::move(saved), &own != &timelines_.back(), own.confirmed, own.outdated};
    return;
  }
  if (timelines_.empty() || evidence::may_continue(ranked(), copy.history)) {
    timelines_.push_back({copy, std::move(saved)});
  } else {
    timelines_.back().outdated = true;
  }
}

void SimBackup::revoke(ClusterId cluster) {
  if (timelines_.size() < 2 || timelines_.back().copy.history.cluster != cluster) return;
  timelines_.pop_back();
  timelines_.back().overran = timelines_.back().confirmed = false;
}

void SimBackup::confirm_successor_of(ClusterId cluster) {
  for (Timeline& timeline : timelines_)
    if (timeline.copy.history.cluster == cluster && &timeline != &timelines_.back()) timeline.confirmed = true;
}

void SimBackup::reclaim(ClusterId cluster) {
  if (find(cluster) == nullptr) return;
  if (timelines_.back().copy.history.cluster == cluster) {
    for (const Timeline& timeline : timelines_) confirm_successor_of(timeline.copy.history.cluster);
    return;
  }
  while (timelines_.back().copy.history.cluster != cluster) revoke(timelines_.back().copy.history.cluster);
  timelines_.back().outdated = false;
}

std::vector<evidence::BackupTimeline> SimBackup::ranked() const {
  std::vector<evidence::BackupTimeline> all;
  bool overlaps = false;
  for (const Timeline& timeline : timelines_) {
    all.push_back({timeline.copy, overlaps});
    overlaps = timeline.overran && !timeline.confirmed;
  }
  evidence::rank_timelines(all);
  return all;
}

doctor::Survey SimBackup::listing() const {
  doctor::Survey survey;
  for (const evidence::BackupTimeline& timeline : ranked()) {
    survey.stored.push_back(timeline.copy);
    survey.backup_is_forked = survey.backup_is_forked || timeline.overlaps;
  }
  if (timelines_.empty() || timelines_.back().outdated) survey.backup_problem = "it is empty or outdated";
  if (survey.backup_is_forked) survey.backup_problem = "two clusters have written side by side";
  return survey;
}

const SimBackup::Timeline* SimBackup::find(ClusterId cluster) const {
  const auto found = std::ranges::find(timelines_, cluster, [](const Timeline& timeline) { return timeline.copy.history.cluster; });
  return found == timelines_.end() ? nullptr : &*found;
}

}  // namespace conclave::sim
