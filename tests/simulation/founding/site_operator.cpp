#include "founding/site_operator.hpp"

#include <algorithm>

#include "conclave/raft/membership_change.hpp"

namespace conclave::sim {
namespace {

const LogImage& log_of(const ListedMachine& machine) { return machine.directory()->storage->log_disk().image(); }

}  // namespace

void SiteOperator::start(Instant until) {
  until_ = until;
  interval_ = prng_.between(seconds(1), seconds(6));
  if (prng_.chance(2, 3)) site_.on_step = [this](ListedMachine& stepping) { interrupt(stepping); };
  for (const auto& machine : site_.machines) boot_later(*machine);
  schedule_disaster();
  look();
}

void SiteOperator::boot_later(ListedMachine& machine) {
  const Duration longest = prng_.chance(1, 6) ? milliseconds(3'000) : milliseconds(300);
  machine.after(prng_.between(Duration(0), longest), "switched on", [&machine] { machine.boot(); });
}

void SiteOperator::schedule_disaster() {
  site_.world.after(prng_.between(interval_ / 8, 2 * interval_), "disaster", [this] {
    if (site_.world.now() >= until_) return;
    const std::size_t all = site_.machines.size();
    const std::uint64_t pick = prng_.below(12);
    if (pick < 6) lose_disks(1);
    if (pick == 6) lose_disks(all / 2);
    if (pick == 7) lose_disks(prng_.between(all / 2 + 1, all));
    if (pick == 8) lose_disks(all);
    if (pick == 9) restore(&any_machine());
    if (pick > 9) restore(nullptr);
    schedule_disaster();
  });
}

void SiteOperator::interrupt(ListedMachine& stepping) {
  if (!prng_.chance(1, 5)) return;
  site_.world.after(prng_.between(Duration(0), milliseconds(400)), "interruption", [this, &stepping] {
    if (site_.world.now() >= until_) return;
    ListedMachine& victim = prng_.chance(2, 3) ? stepping : any_machine();
    prng_.chance(1, 2) ? victim.crash() : victim.lose_disk();
    boot_later(victim);
  });
}

void SiteOperator::lose_disks(std::size_t count) {
  std::vector<ListedMachine*> victims;
  for (const auto& machine : site_.machines) victims.push_back(machine.get());
  prng_.shuffle(victims);
  victims.resize(count);
  for (ListedMachine* victim : victims) {
    victim->lose_disk();
    boot_later(*victim);
  }
}

void SiteOperator::look() {
  site_.world.after(prng_.between(milliseconds(200), milliseconds(800)), "operator", [this] {
    if (site_.world.now() >= until_) return;
    const ListedMachine& source = any_machine();
    if (source.engine() != nullptr && !source.engine()->is_applying_long() && !source.engine()->machine().revision().is_zero())
      backups_.push_back(std::make_shared<SavedState>(
          save_state(*source.directory(), source.engine()->machine(), source.engine()->core().membership())));
    hopeless_looks_ = can_recover() ? 0 : hopeless_looks_ + 1;
    if (hopeless_looks_ >= 5 && !settle_on_one_history()) restore(prng_.chance(1, 4) ? &any_machine() : nullptr);
    look();
  });
}

void SiteOperator::restore(ListedMachine* forgotten) {
  hopeless_looks_ = 0;
  // A second try with the same backup on several machines gives two histories with one cluster id.
  if (!backups_.empty() && (restored_last_ == nullptr || prng_.chance(1, 2)))
    restored_last_ = prng_.chance(2, 3) ? backups_.back() : backups_[prng_.below(backups_.size())];
  for (const auto& machine : site_.machines) {
    machine.get() == forgotten ? machine->crash() : machine->lose_disk();
    boot_later(*machine);
  }
  ListedMachine& target = prng_.chance(2, 3) ? *site_.machines.back() : any_machine();
  if (restored_last_ == nullptr || &target == forgotten || prng_.chance(2, 5)) {
    site_.restore_from = prng_.chance(4, 5) ? restored_last_ : nullptr;
    return;
  }
  // The restores world has a forgotten member with the same cluster id, which needs other rules.
  if (forgotten == nullptr && prng_.chance(1, 3)) return restore_on_all(*restored_last_);
  restore_alone(target, *restored_last_);
  if (forgotten != nullptr && forgotten->directory() != nullptr)
    forgotten->directory()->life->may_overlap = target.directory()->life->may_overlap = true;
}

/// As with conclave-restore, a cluster of one gets a random id.
void SiteOperator::restore_alone(ListedMachine& target, const SavedState& saved) {
  ++site_.report.lone_restores;
  auto cluster = restore::plan_cluster(site_token, {target.listed()}, saved.data.state).value();
  cluster.id = ClusterId(prng_.next() | 1U);
  target.restore(cluster, saved);
}

/// As with conclave-restore on each machine, the cluster id follows from the state and the members.
void SiteOperator::restore_on_all(const SavedState& saved) {
  const auto cluster = restore::plan_cluster(site_token, site_.machines.front()->members(), saved.data.state);
  ClusterLife* life = nullptr;
  for (const auto& machine : site_.machines) {
    DataDirectory& data = machine->restore(cluster.value(), saved);
    if (life == nullptr) life = data.life;
    data.life = life;
  }
}

bool SiteOperator::settle_on_one_history() {
  const ClusterLife* kept = nullptr;
  for (const auto& machine : site_.machines) {
    const ClusterLife* life = machine->directory() != nullptr ? machine->directory()->life : nullptr;
    if (life != nullptr && (kept == nullptr || life->number > kept->number)) kept = life;
  }
  bool wiped = false;
  for (const auto& machine : site_.machines) {
    if (machine->directory() == nullptr || machine->directory()->life == kept) continue;
    machine->lose_disk();
    boot_later(*machine);
    wiped = true;
  }
  return wiped;
}

bool SiteOperator::can_recover() const {
  const ListedMachine* best = nullptr;
  for (const auto& machine : site_.machines) {
    if (machine->directory() == nullptr) continue;
    if (machine->directory()->knows_replaced) return false;  // it waits for a recovery, even if its rival has gone
    if (best != nullptr && best->directory()->life != machine->directory()->life) return false;
    if (best == nullptr || log_of(*best).last() < log_of(*machine).last()) best = machine.get();
  }
  if (best == nullptr)
    return std::ranges::none_of(site_.machines, [](const auto& machine) { return machine->volume().summary.has_value(); });
  const raft::Membership& membership = best->directory()->newest_membership();
  const auto survives = [&](MemberId voter) {
    const raft::Member& record = *std::ranges::find(membership.members, voter, &raft::Member::id);
    const ListedMachine& machine = site_.machine_named(record.name);
    return record.incarnation.is_zero() ? machine.directory() != nullptr : record.incarnation == machine.incarnation();
  };
  const auto has_majority = [&](const std::vector<MemberId>& voters) {
    return voters.empty() || 2 * static_cast<std::size_t>(std::ranges::count_if(voters, survives)) > voters.size();
  };
  // The founders of a restored cluster that have not received the state are no voters in their own memberships.
  const bool can_lead = raft::is_voter(membership, best->config().self) && survives(best->config().self);
  return can_lead && has_majority(membership.voters) && has_majority(membership.outgoing);
}

}  // namespace conclave::sim
