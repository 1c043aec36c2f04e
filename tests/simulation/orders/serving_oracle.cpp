#include "orders/serving_oracle.hpp"

#include "conclave/raft/membership_change.hpp"

namespace conclave::sim::orders {

void ServingOracle::saw_start(const ListedMachine& machine) {
  Process process{site_.world.now()};
  for (const ListedMachine* peer : those_of(machines_of(site_), serves))
    if (are_connected(site_, machine, *peer) && knows_address(machine, *peer))
      process.served_by_peers[peer->endpoint()] = life_of(*peer);
  for (const ListedMachine* peer : machines_of(site_))
    if (machine.directory() == nullptr && expects(*peer, machine)) process.expected_by[peer->endpoint()] = life_of(*peer);
  if (machine.has_backup() && machine.reaches_backup)
    for (const SimBackup::Timeline& stored : site_.backup->timelines())
      process.backup_ends[stored.saved.life] = stored.saved.data.state.meta.applied;
  processes_[machine.endpoint()] = std::move(process);
}

void ServingOracle::saw_pass(const ListedMachine& machine) {
  if (!serves(machine)) return;
  if (const TimelineId timeline = machine.engine()->timeline().id; !timeline.is_zero())
    machine.directory()->life->timeline = timeline;
  if (original_ == nullptr) original_ = life_of(machine);
  const auto process = processes_.find(machine.endpoint());
  if (process != processes_.end() && !std::exchange(process->second.has_served, true) && leads(machine))
    check_first_election(machine, process->second);
  hosts_[life_of(machine)].insert(machine.endpoint());
}

/// Only evidence counts that was there at the start, and still is. Without a backup, no member can see that a quorum was rolled
/// back.
void ServingOracle::check_first_election(const ListedMachine& machine, const Process& process) const {
  const ClusterLife& own = *life_of(machine);
  const std::string who = machine.listed().name + " leads " + describe(own);
  for (const auto& served : process.served_by_peers) {
    const ListedMachine& peer = *site_.machines.at(served.first - 1);
    // A drill on retired machines must not keep production from restarting.
    if (!served.second->recovered && !has_member_at(machine, peer) && served_together_.contains({&own, served.second})) continue;
    require(!serves(peer) || life_of(peer) != served.second || !are_connected(site_, machine, peer) ||
                !descends_from(*served.second, own),
            [&] {
              return "a member starts and serves beside a descendant: " + who + ", and " + peer.listed().name + " serves " +
                     describe(*served.second);
            });
  }
  const bool is_founded_empty = own.parent == nullptr && !hosts_.contains(&own);
  for (const auto& expecting : process.expected_by) {
    const ListedMachine& peer = *site_.machines.at(expecting.first - 1);
    require(!is_founded_empty || life_of(peer) != expecting.second || life_of(peer) == &own || !expects(peer, machine), [&] {
      return "an emptied member founds a cluster beside a peer: " + who + ", and " + peer.listed().name + " calls it";
    });
  }
  if (process.backup_ends.empty() || !machine.reaches_backup) return;
  require(!is_founded_empty, [&] { return "a cluster is founded over a backup: " + who; });
  for (const SimBackup::Timeline& timeline : site_.backup->timelines()) {
    const ClusterLife& stored = *timeline.saved.life;
    if (!process.backup_ends.contains(&stored)) continue;
    require(!stored.recovered || stored.parent != &own,
            [&] { return "a member starts and serves although the backup shows a recovery: " + who; });
    // The entry with which a leader begins is not on its disk yet.
    require(&stored != &own || machine.directory()->storage->log_disk().image().last().index >= process.backup_ends.at(&stored),
            [&] { return "a member starts behind its backup and leads: " + who; });
  }
}

void ServingOracle::saw_settled(const Machines& leaders) {
  std::vector<Side> now;
  for (const ListedMachine* leader : leaders) {
    const auto follows = [&](const ListedMachine& machine) { return serves(machine) && life_of(machine) == life_of(*leader); };
    now.push_back({life_of(*leader), leader->engine()->core().membership(), those_of(machines_of(site_), follows)});
  }
  for (const Side& side : now) {
    check_founder(side);
    for (const Side& other : now) served_together_.emplace(side.life, other.life);
    for (const Side& other : now)
      require(&side == &other || !are_related(*side.life, *other.life) || !meet(side, other),
              [&] { return "two related sides meet and both serve: " + describe(*side.life) + " and " + describe(*other.life); });
  }
  const auto is_served = [&](const ClusterLife* life) { return std::ranges::count(now, life, &Side::life) != 0; };
  for (const Side& side : sides_)
    if (!is_served(side.life)) check_still_serves(side, now);
  for (const ListedMachine* machine : machines_of(site_))
    if (hosts_.contains(life_of(*machine)) && !is_served(life_of(*machine))) check_may_wait(*machine);
  sides_ = std::move(now);
  settled_ = site_.world.now();
}

void ServingOracle::check_founder(const Side& side) const {
  if (!is_second_founding(*side.life) || side.membership.voters.size() != 1) return;
  const ListedMachine& founder = *those_of(side.machines, leads).at(0);
  for (const ListedMachine* caller : machines_of(site_)) {
    if (caller->engine() == nullptr || life_of(*caller) == side.life || !are_connected(site_, founder, *caller)) continue;
    const raft::Member* record = record_at(caller->engine()->core().membership(), founder);
    require(record == nullptr || record->incarnation.is_zero() || record->incarnation == founder.incarnation(), [&] {
      return "a founder serves although a peer knows it with an earlier directory: " + caller->listed().name + " knows " +
             founder.listed().name;
    });
  }
}

void ServingOracle::check_still_serves(const Side& side, const std::vector<Side>& now) const {
  if (!has_quorum(side, settled_) || is_second_founding(*side.life)) return;
  const auto is_cause = [&](const Side& other) {
    const auto is_listed = [&](const ListedMachine* machine) { return record_at(side.membership, *machine) != nullptr; };
    return (meet(side, other) || std::ranges::any_of(other.machines, is_listed)) && may_prevail(other, side);
  };
  require(std::ranges::any_of(now, is_cause),
          [&] { return "a quorum that served was stopped without cause: " + describe(*side.life); });
}

/// A member remembers evidence, so any that it may ever have seen excuses it.
void ServingOracle::check_may_wait(const ListedMachine& machine) const {
  const ClusterLife& own = *life_of(machine);
  const Side side{&own, machine.directory()->newest_membership(),
                  those_of(machines_of(site_), [&](const ListedMachine& other) { return life_of(other) == &own; })};
  const auto has_other_members = [&](const ListedMachine* other) {
    return other->is_up() && other->directory()->newest_membership() != side.membership;
  };
  if (!has_quorum(side, site_.world.now()) || std::ranges::any_of(side.machines, has_other_members)) return;
  const bool is_restored_alone = before_recoveries(own).parent != nullptr && side.membership.voters.size() == 1;
  if (is_second_founding(own) || is_restored_alone || (site_.backup && rolled_back_.contains(&own))) return;
  for (const auto& [other, hosts] : hosts_) {
    // etcd's flags give a second founding the same cluster id, so a restore of it looks like one of the first.
    const bool has_same_id = other->parent != nullptr && root_of(*other).cluster == root_of(own).cluster;
    if (other == &own || !(are_related(own, *other) || has_same_id) || descends_from(own, *other)) continue;
    if (other->recovered) return;
    for (const Endpoint host : hosts)
      for (const ListedMachine* member : side.machines)
        if (knows_address(*member, *site_.machines.at(host - 1)) || (own.recovered && hosts_.at(own.parent).contains(host))) return;
  }
  throw Violation("a quorum waits without evidence against its history: " + describe(own));
}

/// Whether `peer` keeps dialling `machine`, and can reach it.
bool ServingOracle::expects(const ListedMachine& peer, const ListedMachine& machine) const {
  return &peer != &machine && peer.engine() != nullptr && has_member_at(peer, machine) && are_connected(site_, peer, machine);
}

/// Whether one side sits at the address of a member of the other. A learner that was added and never came is none.
bool ServingOracle::meet(const Side& one, const Side& other) const {
  const auto has = [](const Side& side, const ListedMachine& machine) {
    const raft::Member* record = record_at(side.membership, machine);
    return record != nullptr && (!record->incarnation.is_zero() || raft::is_voter(side.membership, record->id));
  };
  for (const ListedMachine* here : one.machines)
    for (const ListedMachine* there : other.machines)
      if (here != there && are_connected(site_, *here, *there) && (has(one, *there) || has(other, *here))) return true;
  return false;
}

bool ServingOracle::has_quorum(const Side& side, Instant running_since) const {
  const Machines voters = those_of(side.machines, [&](const ListedMachine& machine) {
    const auto process = processes_.find(machine.endpoint());
    const raft::Member* record = record_at(side.membership, machine);
    return process != processes_.end() && process->second.began < running_since && record != nullptr &&
           raft::is_voter(side.membership, record->id) &&
           (life_of(machine) != side.life || record->incarnation == machine.incarnation());
  });
  return std::ranges::any_of(voters, [&](const ListedMachine* voter) {
    return 2 * those_of(voters, [&](const ListedMachine& other) { return are_connected(site_, *voter, other); }).size() >
           side.membership.voters.size();
  });
}

/// Such a cluster was founded while no member of the first one could call, and may have to stop whenever one appears.
bool ServingOracle::is_second_founding(const ClusterLife& life) const { return life.parent == nullptr && &life != original_; }

/// Between rivals, and after a restore that was then recovered, either side may prevail.
bool ServingOracle::may_prevail(const Side& winner, const Side& loser) {
  if (descends_from(*winner.life, *loser.life)) return winner.life->recovered || winner.membership.voters.size() > 1;
  if (descends_from(*loser.life, *winner.life))
    return loser.membership.voters.size() == 1 && &before_recoveries(*loser.life) != &before_recoveries(*winner.life);
  return are_related(*winner.life, *loser.life);
}

}  // namespace conclave::sim::orders
