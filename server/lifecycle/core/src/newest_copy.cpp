#include "conclave/lifecycle_core/newest_copy.hpp"

#include <algorithm>
#include <tuple>

#include "conclave/base/format.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {
namespace {

HistoryPoint point_of_copy(const StateCopy& copy) {
  // The first timeline of a backup location, and a snapshot file, do not say where they come from.
  const bool began_empty =
      copy.kind == StateCopy::Kind::member && !copy.timeline.is_zero() && copy.parent.is_zero() && !copy.recovered;
  return {{copy.cluster, copy.timeline, {copy.parent_cluster, copy.parent, began_empty ? Revision(1) : copy.branch.first_revision}},
          copy.recovered,
          mutants::compare_index_alone ? Term() : copy.term,
          copy.index.value()};
}

/// All copies of one history.
struct History {
  const StateCopy* newest = nullptr;
  const StateCopy* origin = nullptr;  // one that knows the parent, if any does
  std::size_t serving = 0;
  std::int64_t millis = 0;  // the latest of any copy
  bool is_given_up = true;  // it exists only in set-aside directories
  bool has_member = false;
  bool is_replaced = false;
  bool is_passed_over = false;  // no member has it, and the backup does not lead to it
};

std::vector<History> histories_of(std::span<const StateCopy> copies) {
  std::vector<const StateCopy*> sorted;
  for (const StateCopy& copy : copies) sorted.push_back(&copy);
  // Copies without a timeline come last, so that they do not merge two timelines of one cluster id.
  std::ranges::sort(sorted, {}, [](const StateCopy* copy) {
    return std::tuple(copy->timeline.is_zero(), copy->kind, copy->holder, copy->place);
  });
  std::vector<History> histories;
  for (const StateCopy* copy : sorted) {
    auto history = std::ranges::find_if(histories, [&](const History& one) { return is_same_history(*one.origin, *copy); });
    if (history == histories.end()) history = histories.insert(history, {copy, copy});
    if (relate(*copy, *history->newest) == Relation::ahead) history->newest = copy;
    if (!copy->parent.is_zero() && history->origin->parent.is_zero()) history->origin = copy;
    history->has_member = history->has_member || copy->kind == StateCopy::Kind::member;
    history->is_replaced = history->is_replaced || !copy->successor_revision.is_zero();
    history->is_passed_over = !history->has_member && (history->is_passed_over || copy->standing != StateCopy::Standing::current);
    history->millis = std::max(history->millis, copy->millis);
    history->serving += copy->serves ? 1U : 0U;
    history->is_given_up = history->is_given_up && copy->kind == StateCopy::Kind::set_aside;
  }
  return histories;
}

/// Whether the origin of the two settles the choice.
bool outranks_by_origin(const History& one, const History& other) {
  if (one.is_given_up || &one == &other) return false;
  // A successor that only the backup shows may be a test elsewhere.
  if (shows_replaced(*one.origin, *other.origin)) return other.serving == 0 || one.has_member;
  const Relation relation = relate(*one.origin, *other.origin);
  if (relation == Relation::ancestor) return one.serving != 0 && !one.is_replaced && !shows_replaced(*other.origin, *one.origin);
  if (relation != Relation::descendant || (other.serving != 0 && !other.is_replaced) || one.is_replaced) return false;
  return (one.has_member && !one.origin->timeline.is_zero()) || !lacks_writes_of(*one.origin, *other.newest);
}

bool is_preferred(const History& one, const History& other) {
  if (one.serving != other.serving) return one.serving > other.serving;
  if (one.is_given_up != other.is_given_up) return other.is_given_up;
  if (one.is_replaced != other.is_replaced) return other.is_replaced;
  if (one.is_passed_over != other.is_passed_over) return other.is_passed_over;
  if (one.millis != 0 && other.millis != 0) return one.millis > other.millis;
  const auto reached = [](const StateCopy& copy) { return std::max(copy.revision, copy.branch.first_revision); };
  return reached(*one.newest) > reached(*other.newest);  // each restore raises the revision
}

}  // namespace

Relation relate(const StateCopy& one, const StateCopy& other) { return relate(point_of_copy(one), point_of_copy(other)); }
Claim claim_of(const StateCopy& one, const StateCopy& other) { return claim_of(point_of_copy(one), point_of_copy(other)); }
bool is_child_of(const StateCopy& child, const StateCopy& parent) {
  return is_child_of(point_of_copy(child), point_of_copy(parent));
}
bool is_same_history(const StateCopy& one, const StateCopy& other) { return is_one_timeline(relate(one, other)); }

bool shows_replaced(const StateCopy& copy, const StateCopy& other) {
  // Two timelines can have one cluster id, so a copy that has none yet must not take the fate of either.
  if (is_same_history(copy, other)) return copy.timeline == other.timeline && !copy.successor_revision.is_zero();
  if (claim_of(copy, other) != Claim::recovery) return false;
  if (!is_child_of(copy, other)) return copy.kind == StateCopy::Kind::member;
  // Set-aside data without a branch point was stored by 0.3.0, which could give up a successor and go on with its parent.
  return copy.kind != StateCopy::Kind::set_aside || !copy.branch.index.is_zero();
}

Revision highest_revision(const StateCopy& copy) {
  return std::max({copy.revision, copy.branch.first_revision, copy.successor_revision});
}

const StateCopy* newest_copy(std::span<const StateCopy> copies) {
  const std::vector<History> histories = histories_of(copies);
  const History* best = nullptr;
  for (const History& history : histories) {
    if (std::ranges::any_of(histories, [&](const History& other) { return outranks_by_origin(other, history); })) continue;
    if (best == nullptr || is_preferred(history, *best)) best = &history;
  }
  return best == nullptr ? nullptr : best->newest;
}

bool lacks_writes_of(const StateCopy& chosen, const StateCopy& other) {
  if (is_same_history(chosen, other)) return relate(other, chosen) == Relation::ahead;
  if (!is_child_of(chosen, other)) return true;
  // Leases and users change no revision, and the tail of a deposed leader has revisions that nobody acknowledged.
  const StateCopy branch{.cluster = other.cluster, .term = chosen.branch.term, .index = chosen.branch.index};
  if (!branch.index.is_zero()) return relate(other, branch) == Relation::ahead;
  return other.revision.is_zero() || other.revision > chosen.restored_from;
}

std::string name_of(const StateCopy& copy) {
  switch (copy.kind) {
    case StateCopy::Kind::member: return copy.holder;
    case StateCopy::Kind::set_aside: return "the data that " + copy.holder + " has set aside";
    case StateCopy::Kind::backup: return "the backup " + copy.place;
    case StateCopy::Kind::snapshot: return "the snapshot " + copy.place;
  }
  return copy.holder;
}

std::string describe(const StateCopy& copy) {
  return name_of(copy) + " (" +
         (copy.revision.is_zero() ? "log entry " + to_string(copy.index) : "revision " + to_string(copy.revision)) +
         (copy.millis == 0 ? "" : format_utc(", {:%FT%TZ}", copy.millis)) + ")";
}

std::string describe_loss(const StateCopy& chosen, const StateCopy& other) {
  const bool is_parent = is_child_of(chosen, other);
  const Revision shared = is_parent ? chosen.restored_from : other.branch.first_revision;
  std::string text = "the writes " + (is_parent ? "after revision " + to_string(shared) + " " : "") + "of " + describe(other);
  if (shared.is_zero() || other.revision.is_zero()) return text;
  // Revisions jump at each restore, so those of the timelines between the two cannot be counted.
  if (!is_parent && !is_child_of(other, chosen))
    return text + ", " + std::to_string(other.revision.minus(std::min(shared, other.revision))) +
           " since its last restore and an unknown number before it";
  if (other.revision <= shared) return text + ", which has later log entries but no later revision";
  return text + ", " + std::to_string(other.revision.minus(shared)) + " in all";
}

const StateCopy* data_in(const PeerAnswer& answer) {
  if (!answer.report) return nullptr;
  const auto found = std::ranges::find(answer.report->copies, StateCopy::Kind::member, &StateCopy::kind);
  return found == answer.report->copies.end() ? nullptr : &*found;
}

std::vector<StateCopy> copies_in(std::span<const PeerAnswer> answers) {
  std::vector<StateCopy> copies;
  for (const PeerAnswer& answer : answers) {
    if (!answer.report) continue;
    for (StateCopy copy : answer.report->copies) {
      copy.holder = answer.name;
      if (copy.cluster == answer.cluster && copy.parent_cluster.is_zero()) copy.parent_cluster = answer.parent_cluster;
      if (!copy.index.is_zero()) copies.push_back(std::move(copy));  // else it has joined, but received nothing yet
    }
  }
  return copies;
}

}  // namespace conclave::lifecycle
