#pragma once

#include <string>

#include "conclave/backup/key.hpp"
#include "conclave/base/history.hpp"

/// The history that a backup file belongs to. Files that were written before the cluster had a timeline name none.
namespace conclave::backup {

/// "cluster 7, timeline 9", for messages.
[[nodiscard]] std::string describe(const HistoryId& history);
[[nodiscard]] Labels labels_of(const HistoryId& history);
[[nodiscard]] HistoryId history_in(const Labels& labels);

/// Whether a file of `later` may follow a file of `earlier` in one backup. A cluster can get a timeline, but never changes or
/// loses it.
[[nodiscard]] bool may_follow(const HistoryId& earlier, const HistoryId& later);

}  // namespace conclave::backup
