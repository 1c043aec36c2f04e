#pragma once

#include <cstdint>
#include <variant>

#include "conclave/base/branch_point.hpp"

/// A history is one life of a cluster: it begins with a bootstrap, an import, a restore or a recovery, and lasts through restarts
/// and changes of members. Two histories may grant the same lock, so only one of them may serve. Members, the doctor, the backup
/// and the native client all compare histories with the functions here, and docs/concepts/timelines.md says what follows.
namespace conclave {

struct HistoryId {
  ClusterId cluster{};
  /// Zero until the first leader has drawn it. Such an id matches every timeline of its cluster.
  TimelineId timeline{};
  auto operator<=>(const HistoryId&) const = default;
};

/// Where a history has left the state that it continues.
struct Fork {
  HistoryId parent{};
  Revision restored_from{};  ///< the parent's revision in that state
  BranchPoint branch{};
  bool operator==(const Fork&) const = default;
};

namespace origin {

/// A snapshot file, and the first timeline of a backup, do not record their origin.
struct Unknown {
  bool operator==(const Unknown&) const = default;
};
/// It began empty.
struct Founded {
  bool operator==(const Founded&) const = default;
};
/// It continues a state without a timeline, such as etcd's, and so has no parent.
struct Imported : Fork {};
/// Nobody has checked that the parent has stopped, so it may be a drill or a mistake.
struct Restored : Fork {};
/// Its founder has found the parent without a quorum, and has given the silent members up.
struct Recovered : Fork {};

}  // namespace origin

using HistoryOrigin = std::variant<origin::Unknown, origin::Founded, origin::Imported, origin::Restored, origin::Recovered>;

/// For decoders. Files and messages hold the fields of a fork, which are zero if the history began empty, and one flag.
[[nodiscard]] HistoryOrigin decode_origin(const Fork& fork, bool is_recovered);

struct History : HistoryId {
  HistoryOrigin origin{};

  [[nodiscard]] HistoryId id() const { return {cluster, timeline}; }
  /// All zero if it began empty, or its origin is not known.
  [[nodiscard]] Fork fork() const;
  /// Whether it continues another timeline.
  [[nodiscard]] bool has_parent() const { return !fork().parent.timeline.is_zero(); }
  [[nodiscard]] bool is_recovered() const { return std::holds_alternative<origin::Recovered>(origin); }
  bool operator==(const History&) const = default;
};

[[nodiscard]] bool is_same_history(HistoryId one, HistoryId other);
/// Whether `one` descends from `other` in a single step, so that its branch point is a position in the log of `other`.
[[nodiscard]] bool is_child_of(const History& one, HistoryId other);

enum class Relation : std::uint8_t {
  same,
  descendant,  ///< restored or recovered from the other, in one step or in several
  ancestor,    ///< the reverse
  rival,       ///< they have one origin or one cluster id, and neither is known to come from the other
  unrelated,
};
/// What `one` is to `other`.
[[nodiscard]] Relation relate(const History& one, const History& other);

/// On what grounds a history claims the place of another.
enum class Claim : std::uint8_t {
  none,
  restore,   ///< a restore lies between the two, and that may have been a drill or a mistake
  recovery,  ///< only recoveries do
};
/// A descendant has a claim, and so has the rival whose revisions begin higher. Two histories never claim each other's place.
[[nodiscard]] Claim claim_of(const History& one, const History& other);

/// The end of a log.
struct LogPosition {
  Term term{};  ///< zero if the source does not record it; then only the index counts
  Index index{};
};
/// Whether `one` may have acknowledged entries that `other` lacks. Both are of one history.
[[nodiscard]] bool is_ahead(LogPosition one, LogPosition other);

// A timeline's id shows where it comes from, so that relate() sees through any number of steps. The upper 16 bits are the same in
// all timelines of one origin. The upper 32, the family, are the same in all that only recoveries lie between.

/// The id of a timeline that was restored from `parent`. It never has the parent's family.
[[nodiscard]] TimelineId restored_timeline_id(TimelineId parent, TimelineId drawn);
/// The id of a timeline that was recovered from `parent`. Its last bit differs from the parent's, whatever was drawn.
[[nodiscard]] TimelineId recovered_timeline_id(TimelineId parent, TimelineId drawn);
[[nodiscard]] bool is_same_family(TimelineId one, TimelineId other);

}  // namespace conclave
