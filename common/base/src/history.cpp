#include "conclave/base/history.hpp"

#include <algorithm>

#include "conclave/base/lineage.hpp"
#include "conclave/base/overload.hpp"

namespace conclave {
namespace {

constexpr std::uint64_t timeline_origin_mask = 0xffff'0000'0000'0000;
constexpr std::uint64_t timeline_family_mask = 0xffff'ffff'0000'0000;

/// All bits of its id were drawn, so every timeline with the same upper bits descends from it.
bool is_root(const History& history) {
  return std::holds_alternative<origin::Founded>(history.origin) || std::holds_alternative<origin::Imported>(history.origin);
}

/// What orders rivals. Zero: not known.
Revision first_revision_of(const History& history) { return is_root(history) ? Revision(1) : history.fork().branch.first_revision; }

/// Whether the parent of `one` has the origin of `other`. Restores of version 0.5 drew all bits, so the parent of `other` counts
/// too.
bool comes_from_origin_of(const History& one, const History& other) {
  const auto matches = [parent = one.fork().parent.timeline](TimelineId id) {
    return !parent.is_zero() && !id.is_zero() && ((parent.value() ^ id.value()) & timeline_origin_mask) == 0;
  };
  return matches(other.timeline) || matches(other.fork().parent.timeline);
}

bool descends_from(const History& one, const History& other) {
  return is_child_of(one, other) || (is_root(other) && comes_from_origin_of(one, other));
}

}  // namespace

HistoryOrigin decode_origin(const Fork& fork, bool is_recovered) {
  if (is_recovered) return origin::Recovered{fork};
  if (!fork.parent.timeline.is_zero()) return origin::Restored{fork};
  if (fork != Fork{}) return origin::Imported{fork};
  return origin::Founded{};
}

History history_of(const Lineage& lineage) {
  const Ancestry& proof = lineage.ancestry;
  const HistoryId id{lineage.cluster, lineage.timeline};
  const Fork fork{.parent = {proof.parent_cluster, proof.parent}, .branch = {.first_revision = proof.first_revision}};
  if (!proof.parent_cluster.is_zero()) return {id, origin::Recovered{fork}};
  if (proof.first_revision.is_zero()) return {id, origin::Unknown{}};
  if (proof.first_revision == Revision(1)) return {id, origin::Founded{}};
  return {id, origin::Restored{fork}};
}

Fork History::fork() const {
  return std::visit(Overload{[](const Fork& fork) { return fork; }, [](origin::Unknown) { return Fork{}; },
                             [](origin::Founded) { return Fork{}; }},
                    origin);
}

bool is_same_history(HistoryId one, HistoryId other) {
  return one.cluster == other.cluster && (one.timeline.is_zero() || other.timeline.is_zero() || one.timeline == other.timeline);
}

bool is_child_of(const History& one, HistoryId other) {
  const HistoryId parent = one.fork().parent;
  // Data that 0.3.0 has set aside names only the parent's timeline.
  if (parent.cluster.is_zero()) return one.has_parent() && parent.timeline == other.timeline;
  return is_same_history(parent, other);
}

Relation relate(const History& one, const History& other) {
  if (is_same_history(one, other)) return Relation::same;
  if (descends_from(one, other)) return Relation::descendant;
  if (descends_from(other, one)) return Relation::ancestor;
  const auto is_tied = [](const History& from, const History& to) {
    const bool has_its_id = from.cluster == to.cluster || (!to.cluster.is_zero() && from.fork().parent.cluster == to.cluster);
    return has_its_id || comes_from_origin_of(from, to);
  };
  return is_tied(one, other) || is_tied(other, one) ? Relation::rival : Relation::unrelated;
}

Claim claim_of(const History& one, const History& other) {
  const Relation relation = relate(one, other);
  const bool begins_higher = !first_revision_of(other).is_zero() && first_revision_of(one) > first_revision_of(other);
  if (relation != Relation::descendant && !(relation == Relation::rival && begins_higher)) return Claim::none;
  const TimelineId parent = one.fork().parent.timeline;
  const bool is_of_family =
      is_child_of(one, other) || is_same_family(parent, other.timeline) || is_same_family(parent, other.fork().parent.timeline);
  return one.is_recovered() && is_of_family ? Claim::recovery : Claim::restore;
}

/// Logs compare as in an election: the long tail of a deposed leader lacks what later leaders have acknowledged.
bool is_ahead(LogPosition one, LogPosition other) {
  const bool terms_decide = !one.term.is_zero() && !other.term.is_zero() && one.term != other.term;
  return terms_decide ? one.term > other.term : one.index > other.index;
}

TimelineId restored_timeline_id(TimelineId parent, TimelineId drawn) {
  constexpr std::uint64_t last_family_bit = std::uint64_t{1} << 32U;
  if (parent.is_zero()) return drawn;
  const std::uint64_t id = parent.value() ^ ((drawn.value() | last_family_bit) & ~timeline_origin_mask);
  return TimelineId(std::max<std::uint64_t>(id, 1));
}

TimelineId recovered_timeline_id(TimelineId parent, TimelineId drawn) {
  const std::uint64_t family = parent.value() & timeline_family_mask;
  if (family == 0) return drawn;
  return TimelineId(family | ((parent.value() ^ (drawn.value() | 1U)) & ~timeline_family_mask));
}

bool is_same_family(TimelineId one, TimelineId other) {
  return !one.is_zero() && !other.is_zero() && ((one.value() ^ other.value()) & timeline_family_mask) == 0;
}

}  // namespace conclave
