#include "conclave/restore/new_cluster.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/codec/settings_codec.hpp"
#include "conclave/engine/first_revision.hpp"
#include "conclave/storage/first_state.hpp"
#include "conclave/storage/volume.hpp"

namespace conclave::restore {

raft::ClusterSettings settings_for(const std::vector<engine::InitialMember>& members, raft::ClusterSettings old) {
  const auto is_declared = [&](const engine::InitialMember& member) { return std::ranges::count(old.members, member.name) != 0; };
  if (old.members.size() != members.size() || !std::ranges::all_of(members, is_declared)) {
    old.members.clear();
    old.spare_members.clear();
    old.replica_members.clear();
  }
  return codec::restorable(std::move(old));
}

Result<raft::Membership> membership_after(const RestoredState& source, Revision first, const std::string& token,
                                          const std::vector<engine::InitialMember>& founders) {
  auto membership = engine::founding_membership(token, founders);
  if (!membership) return membership;
  membership->settings = settings_for(founders, source.settings.value_or(raft::ClusterSettings{}));
  raft::Timeline& timeline = membership->timeline;
  timeline.restored_from = std::max(source.meta.revision, Revision(1));
  timeline.parent = source.timeline;
  if (!source.timeline.is_zero()) timeline.parent_cluster = source.cluster;  // alone, it may belong to several histories
  timeline.branch = {source.meta.applied_term, source.meta.applied, first};
  return membership;
}

Result<NewCluster> plan_cluster(const std::string& token, const std::vector<engine::InitialMember>& founders, RestoredState source,
                                std::uint64_t margin, const LaterTimelines& later) {
  constexpr std::uint64_t margin_max = std::uint64_t{1} << 52;    // JavaScript and jq round numbers from twice this on
  constexpr std::uint64_t revision_max = std::uint64_t{1} << 62;  // etcd's revisions are signed, and writes must still fit
  if (margin > margin_max || source.meta.revision.value() > revision_max - margin)
    return fail(Errc::invalid_argument, "the revision margin " + std::to_string(margin) + " is too large; use a smaller one");
  const Revision highest = std::max(source.meta.revision, later.highest);
  const Revision lower_bound = std::max(highest.plus(engine::revision_margin), source.meta.revision.plus(margin));
  auto membership = membership_after(source, lower_bound, token, founders);
  if (!membership) return fail(membership.error());
  const auto totals = totals_of(source);
  if (!totals) return fail(totals.error());
  // `later.highest` is left out, because it grows while the machines restore one after another.
  NameHash id;
  id.add("restored").add(token).add(to_string(source.cluster)).add(std::to_string(totals->digest)).add(std::to_string(margin));
  id.add(to_string(later.newest));
  for (const engine::InitialMember& founder : founders) id.add(founder.name).add(founder.peer_address);
  if (source.is_imported()) {
    id.add(std::to_string(membership->settings.quota_bytes));
  } else {
    // A backup has no history, not even the events of its last revision. So the state takes the next one, like an export to etcd.
    mvcc::MetaRow meta = source.meta;
    meta.compacted = meta.revision = meta.gap.is_open() ? meta.gap.begin : meta.revision.next();
    meta.gap = {meta.revision, {}};
    meta.machine_version = std::max(meta.machine_version, mvcc::revision_gap_since);
    source = without_history(std::move(source), meta);
  }
  CONCLAVE_ASSERT(source.meta.gap.is_open());
  return NewCluster{token, ClusterId(id.value()), std::move(*membership), std::move(source)};
}

Result<void> write_member(const NewCluster& cluster, const std::string& name, const std::filesystem::path& directory,
                          LogSink& log) {
  const auto self = std::ranges::find(cluster.membership.members, name, &raft::Member::name);
  if (self == cluster.membership.members.end()) return fail(Errc::invalid_argument, name + " is not in the list of members");
  storage::Options options;
  options.directory = directory;
  options.owner = {self->id, name, cluster.id, cluster.token};
  options.incarnation = self->incarnation;
  options.bootstrap = cluster.membership;
  options.log_file_bytes = storage::file_bytes_for(storage::volume_bytes(directory));
  const raft::SnapshotMeta meta{{cluster.state.meta.applied_term, cluster.state.meta.applied}, cluster.membership, 0};
  return storage::write_first_state(options, meta, cluster.first_term, cluster.state.rows, log);
}

}  // namespace conclave::restore
