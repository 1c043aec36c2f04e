#include "timelines.hpp"

#include <algorithm>
#include <utility>

#include "mutants.hpp"

namespace conclave::client {
namespace {

bool begins_later(const Lineage& one, const Lineage& other) {
  return !other.ancestry.first_revision.is_zero() && one.ancestry.first_revision > other.ancestry.first_revision;
}

bool succeeds(const Lineage& later, const Lineage& earlier) {
  return claim_of(history_of(later), history_of(earlier)) == Claim::recovery;
}

std::string lineage_text(const Lineage& lineage) {
  return "cluster " + to_string(lineage.cluster) + (lineage.timeline.is_zero() ? "" : ", timeline " + to_string(lineage.timeline));
}

}  // namespace

bool is_same_timeline(const Lineage& one, const Lineage& other) { return is_same_history(history_of(one), history_of(other)); }

void Timelines::learn(const Lineage& own) {
  own_.cluster = own.cluster;
  if (own_.timeline.is_zero()) own_.timeline = own.timeline;
  if (own.ancestry != Ancestry{}) own_.ancestry = own.ancestry;
}

void Timelines::move_to(const Lineage& next) {
  left_.push_back(std::exchange(own_, next));
  std::erase_if(left_, [&](const Lineage& left) { return is_same_timeline(left, next); });
  // A cluster that began empty may be an accident, as when a founder has lost its disk. It replaces nothing for good.
  if (next.ancestry.first_revision != Revision(1)) replaced_ = left_;
}

Timelines::Relation Timelines::relation_of(const Lineage& other) const {
  if (own_.cluster.is_zero() || is_same_timeline(own_, other)) return Relation::own;
  const auto is_other = [&](const Lineage& known) { return is_same_timeline(known, other); };
  const auto rules_out = [&](const Lineage& known) { return succeeds(known, other); };
  if (std::ranges::any_of(replaced_, is_other) || rules_out(own_) || std::ranges::any_of(left_, rules_out))
    return mutants::return_to_old_timeline ? Relation::unproven : Relation::earlier;
  // `recover --keep` may continue a timeline that the client has left for a restored or empty cluster.
  const auto is_continued = [&](const Lineage& left) { return succeeds(other, left) && begins_later(other, own_); };
  const bool is_proven = succeeds(other, own_) || std::ranges::any_of(left_, is_continued);
  return is_proven && !mutants::follow_only_majority ? Relation::successor : Relation::unproven;
}

/// The cause comes first, because the C API cuts long messages.
Error Timelines::mismatch(const std::string& endpoint, const Lineage& other) const {
  const Relation relation = relation_of(other);
  const std::string cause = relation == Relation::successor ? "a recovery has replaced the cluster"
                            : relation == Relation::earlier ? "a running client never returns to a cluster that was replaced"
                                                            : "the cluster was recreated or restored, or the address is wrong";
  return {Errc::wrong_cluster,
          cause + ": expected " + lineage_text(own_) + ", but " + endpoint + " belongs to " + lineage_text(other)};
}

}  // namespace conclave::client
