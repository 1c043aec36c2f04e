#include "conclave/evidence/newest_copy.hpp"

#include <algorithm>
#include <tuple>

#include "mutants.hpp"

namespace conclave::evidence {
namespace {

bool has_later_log(const StateCopy& one, LogPosition other) {
  return mutants::compare_index_alone ? one.index > other.index : is_ahead(one.position(), other);
}

/// All copies of one history.
struct CopiesOfHistory {
  const StateCopy* newest = nullptr;
  const StateCopy* origin = nullptr;  // one that knows the parent, if any does
  std::size_t serving = 0;
  std::int64_t millis = 0;  // the latest of any copy
  bool is_given_up = true;  // it exists only in set-aside directories
  bool has_member = false;
  bool is_replaced = false;
  bool is_passed_over = false;  // no member has it, and the backup does not lead to it
};

std::vector<CopiesOfHistory> histories_of(std::span<const StateCopy> copies) {
  std::vector<const StateCopy*> sorted;
  for (const StateCopy& copy : copies) sorted.push_back(&copy);
  // Copies without a timeline come last, so that they do not merge two timelines of one cluster id.
  std::ranges::sort(sorted, {}, [](const StateCopy* copy) {
    return std::tuple(copy->history.timeline.is_zero(), copy->kind, copy->holder, copy->place);
  });
  std::vector<CopiesOfHistory> histories;
  for (const StateCopy* copy : sorted) {
    auto history = std::ranges::find_if(histories, [&](const CopiesOfHistory& one) { return is_same_history(*one.origin, *copy); });
    if (history == histories.end()) history = histories.insert(history, {copy, copy});
    if (is_same_history(*copy, *history->newest) && has_later_log(*copy, history->newest->position())) history->newest = copy;
    if (copy->history.has_parent() && !history->origin->history.has_parent()) history->origin = copy;
    history->has_member = history->has_member || copy->kind == StateCopy::Kind::member;
    history->is_replaced = history->is_replaced || copy->knows_successor();
    history->is_passed_over = !history->has_member && (history->is_passed_over || copy->standing != StateCopy::Standing::current);
    history->millis = std::max(history->millis, copy->millis);
    history->serving += copy->serves ? 1U : 0U;
    history->is_given_up = history->is_given_up && copy->kind == StateCopy::Kind::set_aside;
  }
  return histories;
}

/// Whether the origin of the two settles the choice.
bool outranks_by_origin(const CopiesOfHistory& one, const CopiesOfHistory& other) {
  if (one.is_given_up || &one == &other) return false;
  // A successor that only the backup shows may be a test elsewhere.
  if (shows_replaced(*one.origin, *other.origin)) return other.serving == 0 || one.has_member;
  const Relation relation = relate(one.origin->history, other.origin->history);
  if (relation == Relation::ancestor) return one.serving != 0 && !one.is_replaced && !shows_replaced(*other.origin, *one.origin);
  if (relation != Relation::descendant || (other.serving != 0 && !other.is_replaced) || one.is_replaced) return false;
  return (one.has_member && !one.origin->history.timeline.is_zero()) || !lacks_writes_of(*one.origin, *other.newest);
}

bool is_preferred(const CopiesOfHistory& one, const CopiesOfHistory& other) {
  if (one.serving != other.serving) return one.serving > other.serving;
  if (one.is_given_up != other.is_given_up) return other.is_given_up;
  if (one.is_replaced != other.is_replaced) return other.is_replaced;
  if (one.is_passed_over != other.is_passed_over) return other.is_passed_over;
  if (one.millis != 0 && other.millis != 0) return one.millis > other.millis;
  const auto reached = [](const StateCopy& copy) { return std::max(copy.revision, copy.history.fork().branch.first_revision); };
  return reached(*one.newest) > reached(*other.newest);  // each restore raises the revision
}

}  // namespace

bool shows_replaced(const StateCopy& copy, const StateCopy& other) {
  // Two timelines can have one cluster id, so a copy that has none yet must not take the fate of either.
  if (is_same_history(copy, other)) return copy.history.timeline == other.history.timeline && copy.knows_successor();
  if (claim_of(copy.history, other.history) != Claim::recovery) return false;
  if (!is_child_of(copy, other)) return copy.kind == StateCopy::Kind::member;
  // Set-aside data without a branch point was stored by 0.3.0, which could give up a successor and go on with its parent.
  return copy.kind != StateCopy::Kind::set_aside || !copy.history.fork().branch.index.is_zero();
}

Revision highest_revision(const StateCopy& copy) {
  return std::max({copy.revision, copy.history.fork().branch.first_revision, copy.successor_revision});
}

const StateCopy* newest_copy(std::span<const StateCopy> copies) {
  const std::vector<CopiesOfHistory> histories = histories_of(copies);
  const CopiesOfHistory* best = nullptr;
  for (const CopiesOfHistory& history : histories) {
    if (std::ranges::any_of(histories, [&](const CopiesOfHistory& other) { return outranks_by_origin(other, history); })) continue;
    if (best == nullptr || is_preferred(history, *best)) best = &history;
  }
  return best == nullptr ? nullptr : best->newest;
}

bool lacks_writes_of(const StateCopy& chosen, const StateCopy& other) {
  if (is_same_history(chosen, other)) return has_later_log(other, chosen.position());
  if (!is_child_of(chosen, other)) return true;
  // Leases and users change no revision, and the tail of a deposed leader has revisions that nobody acknowledged.
  const Fork fork = chosen.history.fork();
  if (!fork.branch.index.is_zero()) return has_later_log(other, {fork.branch.term, fork.branch.index});
  return other.revision.is_zero() || other.revision > fork.restored_from;
}

}  // namespace conclave::evidence
