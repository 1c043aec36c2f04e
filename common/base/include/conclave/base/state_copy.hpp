#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/branch_point.hpp"

namespace conclave {

/// One copy of a cluster's state, as far as it must be known to tell which copy is newest (lifecycle_core/newest_copy.hpp).
struct StateCopy {
  /// In the order of preference among equal copies. Numbers are never reused.
  enum class Kind : std::uint8_t { member = 0, set_aside = 1, backup = 2, snapshot = 3 };

  Kind kind = Kind::member;
  std::string holder{};  ///< the member that has it, or that can read it
  std::string place{};   ///< the path or location, unless `kind` is member

  ClusterId cluster{};
  TimelineId timeline{};  ///< zero: not known, or none yet
  TimelineId parent{};    ///< this and the next two as in raft::Timeline
  Revision restored_from{};
  bool recovered = false;

  Term term{};  ///< of the last log entry; zero: not known, so only the index counts
  Index index{};
  Revision revision{};      ///< as applied; the log may hold later ones. Zero: not known
  std::int64_t millis = 0;  ///< of the last write, since 1970; zero: not known

  bool open = false;    ///< a member runs on it, and can vote
  bool serves = false;  ///< that member has a leader

  ClusterId parent_cluster{};  ///< this and the next as in raft::Timeline
  BranchPoint branch{};
  /// Not zero: the holder knows that a recovery has replaced this timeline, and that the successor has reached this revision.
  Revision successor_revision{};
  bool successor_is_unconfirmed = false;  ///< only a backup has shown that successor, so it may be a test elsewhere

  /// Of a backup: whether its location leads to this timeline (lifecycle_core/backup_choice.hpp). It is neither sent nor stored.
  enum class Standing : std::uint8_t { current, superseded, disputed };
  Standing standing = Standing::current;
  bool operator==(const StateCopy&) const = default;
};

/// One line with the history and the position, as files keep them. `kind`, `holder`, `place`, `open` and `serves` are left out.
[[nodiscard]] std::string encode_copy(const StateCopy& copy);
/// Nothing if the line is cut off or malformed.
[[nodiscard]] std::optional<StateCopy> decode_copy(std::string_view line);

}  // namespace conclave
