#include "conclave/backup/history.hpp"

#include "conclave/backup/checksummed.hpp"

namespace conclave::backup {

std::string describe(const HistoryId& history) {
  return "cluster " + to_string(history.cluster) +
         (history.timeline.is_zero() ? " without a timeline" : ", timeline " + to_string(history.timeline));
}

Labels labels_of(const HistoryId& history) {
  Labels labels{{"cluster", to_string(history.cluster)}};
  if (!history.timeline.is_zero()) labels["timeline"] = to_string(history.timeline);
  return labels;
}

HistoryId history_in(const Labels& labels) {
  return {ClusterId(number_in(labels, "cluster")), TimelineId(number_in(labels, "timeline"))};
}

bool may_follow(const HistoryId& earlier, const HistoryId& later) {
  return earlier.cluster == later.cluster && (earlier.timeline.is_zero() || earlier.timeline == later.timeline);
}

}  // namespace conclave::backup
