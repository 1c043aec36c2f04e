#include "conclave/base/relation.hpp"

#include <algorithm>

namespace conclave {
namespace {

constexpr std::uint64_t timeline_origin_mask = 0xffff'0000'0000'0000;

bool names_timeline(ClusterId cluster, TimelineId timeline, const Lineage& lineage) {
  return cluster == lineage.cluster && (timeline.is_zero() || lineage.timeline.is_zero() || timeline == lineage.timeline);
}

/// Logs compare as in an election: the long tail of a deposed leader lacks what later leaders have acknowledged.
Relation relate_positions(const HistoryPoint& one, const HistoryPoint& other) {
  const bool terms_decide = !one.term.is_zero() && !other.term.is_zero() && one.term != other.term;
  if (terms_decide) return one.term > other.term ? Relation::ahead : Relation::behind;
  if (one.count == other.count) return Relation::same;
  return one.count > other.count ? Relation::ahead : Relation::behind;
}

/// Whether the parent of `one` has the origin of `other`. Restores of version 0.5 drew all bits, so the parent of `other` counts
/// too.
bool comes_from_origin_of(const Lineage& one, const Lineage& other) {
  const auto matches = [parent = one.ancestry.parent](TimelineId id) {
    return !parent.is_zero() && !id.is_zero() && ((parent.value() ^ id.value()) & timeline_origin_mask) == 0;
  };
  return matches(other.timeline) || matches(other.ancestry.parent);
}

bool descends_from(const HistoryPoint& one, const HistoryPoint& other) {
  const Ancestry& from = other.lineage.ancestry;
  const bool began_empty = from.parent.is_zero() && from.first_revision == Revision(1);
  return is_child_of(one, other) || (began_empty && comes_from_origin_of(one.lineage, other.lineage));
}

}  // namespace

bool is_child_of(const HistoryPoint& one, const HistoryPoint& other) {
  const Ancestry& from = one.lineage.ancestry;
  if (from.parent_cluster.is_zero()) return !from.parent.is_zero() && from.parent == other.lineage.timeline;
  return names_timeline(from.parent_cluster, from.parent, other.lineage);
}

Relation relate(const HistoryPoint& one, const HistoryPoint& other) {
  if (names_timeline(one.lineage.cluster, one.lineage.timeline, other.lineage)) return relate_positions(one, other);
  if (descends_from(one, other)) return Relation::descendant;
  if (descends_from(other, one)) return Relation::ancestor;
  const auto is_tied = [](const Lineage& from, const Lineage& to) {
    const bool has_its_id = from.cluster == to.cluster || (!to.cluster.is_zero() && from.ancestry.parent_cluster == to.cluster);
    return has_its_id || comes_from_origin_of(from, to);
  };
  return is_tied(one.lineage, other.lineage) || is_tied(other.lineage, one.lineage) ? Relation::rival : Relation::unrelated;
}

Claim claim_of(const HistoryPoint& one, const HistoryPoint& other) {
  const Ancestry& own = one.lineage.ancestry;
  const Ancestry& others = other.lineage.ancestry;
  const Relation relation = relate(one, other);
  const bool begins_higher = !others.first_revision.is_zero() && own.first_revision > others.first_revision;
  if (relation != Relation::descendant && !(relation == Relation::rival && begins_higher)) return Claim::none;
  const bool is_of_family =
      is_child_of(one, other) || is_same_family(own.parent, other.lineage.timeline) || is_same_family(own.parent, others.parent);
  return one.recovered && is_of_family ? Claim::recovery : Claim::restore;
}

TimelineId restored_timeline_id(TimelineId parent, TimelineId drawn) {
  constexpr std::uint64_t last_family_bit = std::uint64_t{1} << 32U;
  if (parent.is_zero()) return drawn;
  const std::uint64_t id = parent.value() ^ ((drawn.value() | last_family_bit) & ~timeline_origin_mask);
  return TimelineId(std::max<std::uint64_t>(id, 1));
}

}  // namespace conclave
