#pragma once

#include <string>

#include "conclave/backup/key.hpp"
#include "conclave/base/ids.hpp"

namespace conclave::backup {

/// The cluster and timeline that a backup file belongs to. The timeline is zero in files written before the cluster had one.
struct History {
  ClusterId cluster{};
  TimelineId timeline{};
  auto operator<=>(const History&) const = default;
};

/// "cluster 7, timeline 9", for messages.
[[nodiscard]] std::string describe(const History& history);
[[nodiscard]] Labels labels_of(const History& history);
[[nodiscard]] History history_in(const Labels& labels);

/// Whether a file of `later` may follow a file of `earlier` in one backup. A cluster can get a timeline, but never changes or
/// loses it.
[[nodiscard]] bool may_follow(const History& earlier, const History& later);

}  // namespace conclave::backup
