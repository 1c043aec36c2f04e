#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/history.hpp"

namespace conclave {

/// One copy of a cluster's state: a data directory, a backup or a snapshot file. It has as much as is needed to tell which copy is
/// the newest (evidence/newest_copy.hpp).
struct StateCopy {
  /// In the order of preference among equal copies. Numbers are never reused.
  enum class Kind : std::uint8_t { member = 0, set_aside = 1, backup = 2, snapshot = 3 };

  Kind kind = Kind::member;
  std::string holder{};  ///< the member that has it, or that can read it
  std::string place{};   ///< the path or location, unless `kind` is member

  History history{};
  Term term{};  ///< this and the next as in LogPosition
  Index index{};
  Revision revision{};      ///< as applied; the log may hold later ones. Zero: not known
  std::int64_t millis = 0;  ///< of the last write, since 1970; zero: not known

  bool open = false;    ///< a member runs on it, and can vote
  bool serves = false;  ///< that member has a leader

  /// Not zero: the holder knows that another history has replaced this one, and has reached this revision.
  Revision successor_revision{};
  bool successor_is_unconfirmed = false;  ///< only a backup has shown that successor, so it may be a test elsewhere

  /// Of a backup: whether its location leads to this timeline (evidence/backup_choice.hpp). It is neither sent nor stored.
  enum class Standing : std::uint8_t { current, superseded, disputed };
  Standing standing = Standing::current;

  [[nodiscard]] LogPosition position() const { return {term, index}; }
  [[nodiscard]] bool knows_successor() const { return !successor_revision.is_zero(); }
  bool operator==(const StateCopy&) const = default;
};

[[nodiscard]] inline bool is_same_history(const StateCopy& one, const StateCopy& other) {
  return is_same_history(one.history, other.history);
}
[[nodiscard]] inline bool is_child_of(const StateCopy& one, const StateCopy& other) {
  return is_child_of(one.history, other.history);
}

/// Such as "n2 (revision 57, 2026-03-01T12:30:05Z)".
[[nodiscard]] std::string describe(const StateCopy& copy);
/// Its first part: "n2", or "the backup /mnt/b".
[[nodiscard]] std::string name_of(const StateCopy& copy);

/// One line with the history and the position, as files keep them. `kind`, `holder`, `place`, `open` and `serves` are left out.
[[nodiscard]] std::string encode_copy(const StateCopy& copy);
/// Nothing if the line is cut off or malformed.
[[nodiscard]] std::optional<StateCopy> decode_copy(std::string_view line);

}  // namespace conclave
