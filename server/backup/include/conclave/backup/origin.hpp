#pragma once

#include <optional>

#include "conclave/backup/key.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::backup {

/// The metadata that a restore needs beside a snapshot's rows: the labels "timeline" and "settings". Files of older programs have
/// neither.
struct Origin {
  TimelineId timeline{};                            ///< zero: not known
  std::optional<raft::ClusterSettings> settings{};  ///< read back without the backup's location; nothing: not known
};
[[nodiscard]] Labels labels_of(const Origin& origin);
/// The same from settings as a member sends them with a snapshot; empty: it sent none.
[[nodiscard]] Labels origin_labels(TimelineId timeline, ByteView encoded_settings);
[[nodiscard]] Origin origin_in(const Labels& labels);

}  // namespace conclave::backup
