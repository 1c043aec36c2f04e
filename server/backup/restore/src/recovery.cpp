#include "conclave/restore/recovery.hpp"

#include <algorithm>
#include <utility>

#include "conclave/backup/times.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::restore {

Result<NewCluster> plan_restore(RestoredState state, const std::string& token, const std::vector<ListedMember>& members,
                                ClusterId id, const raft::Membership& founders) {
  auto cluster = plan_cluster(token, members, std::move(state));
  if (!cluster) return cluster;
  cluster->id = id;
  cluster->membership.members = founders.members;
  return cluster;
}

Result<NewCluster> plan_recovery(RestoredState state, const evidence::Succession& succession, std::int64_t millis) {
  const raft::ClusterSettings old = state.settings.value_or(raft::ClusterSettings{});
  const Revision first = evidence::first_revision_after(std::max(state.meta.revision, succession.highest_seen), millis);
  auto founding = membership_after(state, first, succession.token, {succession.self});
  if (!founding) return fail(founding.error());
  mvcc::MetaRow meta = state.meta;
  meta.compacted = meta.revision = first;
  meta.gap = {};
  NewCluster cluster{succession.token, succession.id, std::move(*founding), without_history(std::move(state), meta)};
  raft::Membership& membership = cluster.membership;
  membership.members.at(0).incarnation = succession.incarnation;
  membership.timeline.recovered = true;
  membership.timeline.former_voters = succession.former_voters;
  membership.timeline.parent_cluster = cluster.state.cluster;  // also if it is too old to have a timeline
  membership.timeline.backup_place = succession.backup_place;
  if (!succession.loss.empty())
    membership.timeline.loss =
        "the recovery at " + backup::text_of_time(backup::TimeOfDay(seconds(millis / 1000))) + " lost " + succession.loss;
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
