#include "conclave/restore/recovery.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::restore {

Result<NewCluster> plan_recovery(RestoredState state, const Succession& succession) {
  const ClusterId parent_cluster = state.cluster;
  const TimelineId parent = state.timeline;
  const raft::ClusterSettings old = state.settings.value_or(raft::ClusterSettings{});
  auto cluster = plan_cluster(succession.token, {succession.self}, std::move(state), default_revision_margin);
  if (!cluster) return cluster;
  cluster->id = succession.id;
  raft::Membership& membership = cluster->membership;
  membership.timeline.parent_cluster = parent_cluster;
  membership.timeline.parent = parent;
  membership.timeline.recovered = true;
  membership.timeline.backup_place = succession.backup_place;
  membership.timeline.loss = succession.loss;
  membership.settings = settings_for(succession.listed, old);
  membership.settings.backup_to = succession.backup_settings.backup_to;
  membership.settings.backup_endpoint = succession.backup_settings.backup_endpoint;
  for (const raft::Member& learner : succession.learners) {
    const bool is_undeclared = engine::has_declaration(membership.settings) &&
                               engine::declared_as(membership.settings, learner.name) == engine::Declared::no;
    if (is_undeclared || raft::is_member(membership, learner.id)) continue;
    membership.learners.insert(std::ranges::upper_bound(membership.learners, learner.id), learner.id);
    membership.members.insert(std::ranges::upper_bound(membership.members, learner.id, {}, &raft::Member::id), learner);
  }
  CONCLAVE_ASSERT(raft::is_well_formed(membership));
  return cluster;
}

}  // namespace conclave::restore
