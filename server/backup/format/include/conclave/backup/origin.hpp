#pragma once

#include <optional>

#include "conclave/backup/key.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::backup {

/// The metadata that a restore needs beside a snapshot's rows: the labels "timeline", "settings", "members" and "awaited". Files
/// of older programs lack some.
struct Origin {
  TimelineId timeline{};                            ///< zero: not known
  std::optional<raft::ClusterSettings> settings{};  ///< read back without the backup's location; nothing: not known
  std::vector<ListedMember> members{};              ///< whom a recovery must ask; empty: not known
  std::vector<std::string> awaited{};               ///< the names of the members that have never connected
};
/// Names and peer addresses.
[[nodiscard]] std::vector<ListedMember> members_of(const raft::Membership& membership);
[[nodiscard]] std::vector<std::string> awaited_in(const raft::Membership& membership);
[[nodiscard]] Labels labels_of(const Origin& origin);
/// The same from settings as a member sends them with a snapshot; empty: it sent none.
[[nodiscard]] Labels origin_labels(TimelineId timeline, ByteView encoded_settings);
[[nodiscard]] Origin origin_in(const Labels& labels);

}  // namespace conclave::backup
