#include "site/founding_oracle.hpp"

#include <algorithm>

namespace conclave::sim {
namespace {

std::string life_text(const ClusterLife& life) { return "history " + std::to_string(life.number); }

bool has_key(const mvcc::Machine& machine, const KeptKey& kept) {
  const mvcc::KeyValuePtr found = machine.get(kept.key);
  return found != nullptr && found->value() == kept.key && found->create_revision() <= kept.revision;
}

const ClusterLife& before_recoveries(const ClusterLife& life) { return life.recovered ? before_recoveries(*life.parent) : life; }

}  // namespace

bool ClusterLife::replaces(const ClusterLife& other) const {
  return &before_recoveries(*this) == &before_recoveries(other) && first_revision > other.first_revision;
}

SavedState save_state(const DataDirectory& directory, const mvcc::Machine& machine, const raft::Membership& membership) {
  const auto rows = std::make_shared<std::vector<codec::RowBytes>>();
  const auto give_rows = [rows](const codec::SnapshotReader::OnRow& on_row) -> Result<void> {
    for (const codec::RowBytes& row : *rows)
      if (auto taken = on_row(row.table, row.key, row.value); !taken) return taken;
    return {};
  };
  SavedState saved{
      {{}, {}, membership, {machine.meta(), directory.cluster, give_rows, membership.timeline.id, membership.settings}},
      directory.life};
  for (const mvcc::Table table : mvcc::tables) {
    if (table == mvcc::Table::history) continue;
    machine.for_each_row(table, [&](const mvcc::Row& row) {
      rows->push_back(codec::encode_row(row));
      if (const auto* key = std::get_if<mvcc::KeyRow>(&row))
        saved.keys.push_back({std::string(key->kv->key()), key->kv->mod_revision()});
    });
  }
  return saved;
}

SavedState read_state(const DataDirectory& directory, const engine::BatchCodec& batches) {
  return save_state(directory, *directory.storage->read_all(batches), directory.newest_membership());
}

ClusterLife& FoundingOracle::begin(const SavedState* from) {
  ClusterLife& life = lives_.emplace_back();
  life.number = lives_.size();
  if (from != nullptr) {
    life.restored = from->keys;
    life.committed = from->data.state.meta.applied;
    life.parent = from->life;
  }
  return life;
}

void FoundingOracle::saw_member(ClusterLife& life, const engine::Config& config, const engine::Engine& engine, Progress& progress) {
  const mvcc::Machine& machine = engine.machine();
  const auto where = [&] { return config.name + " of " + life_text(life) + " at index " + to_string(machine.applied()); };
  // A name can have several directories in one history, and Raft's rules are about directories.
  life.raft.saw_core(MemberId(config.incarnation.value()), engine.core());
  check_commit(life, engine.core().status().committed);
  check_timeline(life, config.name, engine.timeline().id);
  if (machine.applied().is_zero() || engine.is_applying_long()) return;
  machine_check_.after_pass(machine);
  const auto known = life.state_hashes.emplace(machine.applied(), machine.state_hash()).first;
  require(known->second == machine.state_hash(), [&] { return where() + " holds another state than another member did"; });
  for (; progress.restored < life.restored.size(); ++progress.restored) {
    const KeptKey& kept = life.restored[progress.restored];
    require(has_key(machine, kept), [&] { return where() + " lacks the restored key " + kept.key; });
  }
  require(!engine.timeline().id.is_zero() || machine.key_count() == life.restored.size(),
          [&] { return where() + " has no timeline, and other keys than its cluster began with"; });
  for (; progress.acknowledged < life.acknowledged.size(); ++progress.acknowledged) {
    const KeptKey& kept = life.acknowledged[progress.acknowledged];
    if (kept.revision > machine.revision()) break;
    require(has_key(machine, kept), [&] { return where() + " lacks the acknowledged key " + kept.key; });
  }
}

void FoundingOracle::check_timeline(ClusterLife& life, const std::string& member, TimelineId timeline) {
  if (timeline.is_zero() || timeline == life.timeline) return;
  require(life.timeline.is_zero(), [&] { return member + " has a second timeline for " + life_text(life); });
  require(std::ranges::count(lives_, timeline, &ClusterLife::timeline) == 0,
          [&] { return life_text(life) + " has the timeline of another history"; });
  life.timeline = timeline;
}

void FoundingOracle::check_commit(ClusterLife& life, Index committed) {
  if (committed <= life.committed) return;
  life.committed = committed;
  const bool resumes = std::exchange(life.has_committed, true) && serving_ != &life;
  require(!resumes || allows_overlaps_ || (life.may_overlap && serving_->may_overlap),
          [&] { return life_text(life) + " and " + life_text(*serving_) + " both commit, and nobody has restored"; });
  serving_ = &life;
}

const ClusterLife& FoundingOracle::saw_acknowledgement(engine::ConnectionId connection, KeptKey written) {
  ClusterLife& life = *connections_.at(connection)->life;
  life.acknowledged.push_back(std::move(written));
  return life;
}

ClusterLife* FoundingOracle::find(ClusterId cluster) {
  const auto found = std::ranges::find(lives_.rbegin(), lives_.rend(), cluster, &ClusterLife::cluster);
  return found == lives_.rend() ? nullptr : &*found;
}

}  // namespace conclave::sim
