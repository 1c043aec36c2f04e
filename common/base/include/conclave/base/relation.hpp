#pragma once

#include <cstdint>

#include "conclave/base/lineage.hpp"

/// How two histories are related. Members, the doctor, the backup and the native client all decide with these functions.
/// docs/concepts/timelines.md says what follows from each relation.
namespace conclave {

/// What is known of one copy of a history. A zero stands for a fact that is not known.
struct HistoryPoint {
  Lineage lineage{};        ///< here its ancestry may also name the parent of a restore
  bool recovered = false;   ///< a recovery has made it, and so has found its parent without a quorum
  Term term{};              ///< of the last log entry
  std::uint64_t count = 0;  ///< how far it reaches: a log index or a revision, but the same kind in both copies
};

/// A member names a parent to its clients only after a recovery.
[[nodiscard]] constexpr HistoryPoint point_of(const Lineage& lineage, Revision revision = {}) {
  return {lineage, !lineage.ancestry.parent_cluster.is_zero(), {}, revision.value()};
}

enum class Relation : std::uint8_t {
  same,        ///< one timeline, at the same position
  ahead,       ///< one timeline, with later entries
  behind,      ///< the reverse
  descendant,  ///< restored or recovered from the other, in one step or in several
  ancestor,    ///< the reverse
  rival,       ///< they have one origin or one cluster id, and neither is known to come from the other
  unrelated,
};

/// What `one` is to `other`. A copy that has no timeline yet matches every timeline of its cluster.
[[nodiscard]] Relation relate(const HistoryPoint& one, const HistoryPoint& other);

[[nodiscard]] constexpr bool is_one_timeline(Relation relation) {
  return relation == Relation::same || relation == Relation::ahead || relation == Relation::behind;
}

/// Whether `one` descends from `other` in a single step, so that its branch point is a position in the log of `other`.
[[nodiscard]] bool is_child_of(const HistoryPoint& one, const HistoryPoint& other);

/// On what grounds a history claims the place of another.
enum class Claim : std::uint8_t {
  none,
  restore,   ///< a restore lies between the two, and that may have been a drill or a mistake
  recovery,  ///< only recoveries do
};

/// A descendant has a claim, and so has the rival whose revisions begin higher. Two histories never claim each other's place.
[[nodiscard]] Claim claim_of(const HistoryPoint& one, const HistoryPoint& other);

/// The id of a timeline that was restored from `parent`. It keeps the upper 16 bits, which so mark all timelines of one origin,
/// but it never has the parent's family (lineage.hpp).
[[nodiscard]] TimelineId restored_timeline_id(TimelineId parent, TimelineId drawn);

}  // namespace conclave
