#include "disasters/disasters_world.hpp"
#include <algorithm>
#include <array>
#include <set>
#include "conclave/raft/membership_change.hpp"
#include "conclave/restore/recovery.hpp"
#include "disasters/obedient_operator.hpp"
#include "site/site_world.hpp"

namespace conclave::sim {
namespace {

class DisastersWorld final : public SiteWorld {
 public:
  DisastersWorld(World& world, const RunOptions& options, SiteReport& report)
      : SiteWorld(world, options, report, seconds(1)), operator_(site_) {
    site_.oracle.allow_overlaps();
    if (draws_.chance(2, 3)) site_.backup.emplace();
    if (draws_.chance(1, 2)) site_.recover_after = seconds(draws_.between(1, 4));
    constexpr std::array<std::int64_t, 4> wrong_days{-20'000, -30, 30, 90'000};
    for (const auto& machine : site_.machines)
      if (draws_.chance(1, 6)) machine->clock_error = std::chrono::days(wrong_days.at(draws_.below(wrong_days.size())));
  }

  void run(Duration duration) {
    if (draws_.chance(2, 3)) found_without_members();
    for (const auto& machine : site_.machines) machine->boot();
    await_despite_losses([&] { return trouble(); });
    pass(seconds(2));
    // These need a sound cluster, which few later moments offer.
    constexpr std::array openings{&DisastersWorld::lose_machines, &DisastersWorld::drill_by_mistake,
                                  &DisastersWorld::restore_and_lose_all};
    if (draws_.chance(1, 3)) (this->*openings.at(draws_.below(openings.size())))();
    Nemesis nemesis(world_, network_, *this, swarm_);
    const Instant end = world_.now() + duration;
    has_nemesis_ = draws_.chance(1, 3);
    if (has_nemesis_) nemesis.start(end);
    constexpr std::array scenes{
        &DisastersWorld::lose_disks,         &DisastersWorld::unmount_disks, &DisastersWorld::unmount_disks,
        &DisastersWorld::recover_behind_cut, &DisastersWorld::depose_leader, &DisastersWorld::damage_beside_dead_disks,
        &DisastersWorld::move_all,           &DisastersWorld::start_clone,   &DisastersWorld::start_stranger,
        &DisastersWorld::restore_one,        &DisastersWorld::lose_machines};
    while (world_.now() < end) {
      for (const auto& machine : site_.machines) machine->reaches_backup = draws_.chance(7, 8);
      const std::uint64_t scene = draws_.below(scenes.size());
      world_.trace().note("scene", {scene});
      (this->*scenes.at(scene))();
      pass(seconds(3));
    }
    world_.run_until(std::max(world_.now(), end + swarm_.fault_lasts_max));
    follow_the_doctor();
    await_last_writes();
  }

 private:
  using Machines = std::vector<ListedMachine*>;

  void pass(Duration longest) { world_.run_until(world_.now() + draws_.between(longest / 2, longest)); }
  [[nodiscard]] std::size_t majority() const { return site_.machines.size() / 2 + 1; }

  Machines pick(std::size_t count) {
    Machines machines;
    for (const auto& machine : site_.machines) machines.push_back(machine.get());
    draws_.shuffle(machines);
    machines.resize(std::min(count, machines.size()));
    return machines;
  }
  ListedMachine& any_machine() { return *pick(1).front(); }

  StartMode any_mode(const std::vector<StartMode>& modes) { return modes.at(draws_.below(modes.size())); }

  /// The network loses messages from the start, and Raft promises no stable leader while it does.
  void await_despite_losses(const std::function<std::string()>& problem) {
    const Instant lossy_until = world_.now() + seconds(60);
    await([&] {
      if (world_.now() >= lossy_until) network_.heal();
      return problem();
    });
  }

  /// The first machines found the cluster alone or from a list, and the others join one by one. Each keeps its options.
  void found_without_members() {
    using enum StartMode;
    const bool has_list = draws_.chance(3, 4);
    std::vector<ListedMember> founders = site_.members;
    founders.resize(has_list ? draws_.between(1, founders.size()) : 1);
    for (const ListedMember& founder : founders)
      site_.machine_named(founder.name)
          .restart_with({has_list ? any_mode({initial_cluster, discovery_url, discovery_srv}) : alone, founders});
    for (std::vector present = founders; present.size() < site_.members.size();) {
      await_despite_losses([&] { return has_voters(present.size()) ? "" : present.back().name + " does not become a voter"; });
      ListedMachine& machine = *site_.machines.at(present.size());
      const StartMode mode = any_mode({members, join_endpoint, etcd_existing, has_list ? join_added : join_endpoint});
      const bool is_added = mode == etcd_existing || mode == join_added;
      if (is_added) add_member(machine.listed());
      machine.restart_with({mode, !is_added ? std::vector<ListedMember>() : mode == join_added ? founders : present});
      present.push_back(machine.listed());
    }
  }

  [[nodiscard]] bool has_voters(std::size_t count) const {
    return leader() && at(*leader()).engine()->core().membership().voters.size() == count;
  }

  void add_member(const ListedMember& member) {
    await_despite_losses([&]() -> std::string {
      if (!leader()) return "no leader can add " + member.name;
      const raft::Core& core = at(*leader()).engine()->core();
      if (core.membership_committed() && std::ranges::count(core.membership().members, member.name, &raft::Member::name) != 0)
        return "";
      at(*leader()).request(engine::MemberAddRequest{member.name, member.peer_address});
      return member.name + " is not added";
    });
  }

  /// For a scene that demands one outcome: ends all other faults. False: that is not possible, or the cluster is not sound.
  bool end_other_faults() {
    const auto is_suspect = [](const auto& machine) {
      return machine->directory()->damaged || !machine->directory()->rival_note.empty();
    };
    if (has_nemesis_ || site_.machines.size() < 3) return false;
    network_.heal();
    for (const auto& machine : site_.machines) machine->reaches_backup = true;
    pass(seconds(4));  // for what is late, and for the backup
    // A follower lacks the newest key until the next message of its leader.
    for (int look = 0; look < 200 && !trouble().empty(); ++look) pass(milliseconds(10));
    if (!trouble().empty() || std::ranges::any_of(site_.machines, is_suspect)) return false;
    return !site_.backup || (site_.backup->listing().backup_problem.empty() &&
                             site_.backup->timelines().back().saved.life == site_.oracle.serving());
  }

  /// Follows the doctor until another history than `old` commits.
  void insist_on_recovery(ListedMachine& asked, const ClusterLife& old) {
    await([&] {
      pass(seconds(2));
      return site_.oracle.serving() != &old ? "" : "no recovery takes place: " + operator_.consult(asked);
    });
  }

  void set_cut(const ListedMachine& machine, bool is_cut) {
    const bool is_one_way = is_cut && draws_.chance(1, 4);
    for (const Endpoint other : nodes()) {
      if (other == machine.endpoint()) continue;
      is_cut ? network_.cut(other, machine.endpoint()) : network_.mend(other, machine.endpoint());
      is_cut && !is_one_way ? network_.cut(machine.endpoint(), other) : network_.mend(machine.endpoint(), other);
    }
  }

  /// Until a new history has had the time to take writes, or none comes. With --recover-after the operator may be asleep.
  void await_recovery(ListedMachine& asked, bool needs_operator) {
    const std::size_t before = site_.oracle.lives().size();
    const bool acts = needs_operator || site_.recover_after == Duration(0) || draws_.chance(1, 3);
    const Instant until = world_.now() + seconds(10) + swarm_.election_timeout() * (needs_operator ? 50 : 6);
    for (pass(seconds(2)); site_.oracle.lives().size() == before && world_.now() < until; pass(seconds(2)))
      if (acts && operator_.consult(asked).empty()) return;
    pass(seconds(8));
  }

  /// Without any copy there is nothing to check.
  [[nodiscard]] std::size_t losses_max() const {
    return site_.machines.size() - (site_.backup && !site_.backup->timelines().empty() ? 0 : 1);
  }

  void lose_disks() {
    ListedMachine& stale = any_machine();
    stale.crash();
    pass(seconds(4));
    for (ListedMachine* machine : pick(draws_.between(std::min<std::size_t>(1, losses_max()), losses_max()))) {
      machine->lose_disk();
      machine->boot();
    }
    stale.boot();
    await_recovery(any_machine(), false);
  }

  /// Most machines stay dead until the clients have found the successor. Then they return, or new ones take their names.
  void lose_machines() {
    if (!end_other_faults()) return;
    await_writes();
    const ClusterLife& old = *site_.oracle.serving();
    Machines dead = pick(draws_.between(majority() + 1, site_.machines.size()));
    ListedMachine& survivor = *dead.back();
    dead.pop_back();
    for (ListedMachine* machine : dead) {
      machine->crash();
      machine->is_dead = true;
    }
    pass(seconds(4));
    StartOptions options = survivor.volume().options;
    options.force_new_cluster = draws_.chance(1, 2);
    if (options.force_new_cluster) survivor.restart_with(options);
    insist_on_recovery(survivor, old);
    if (options.force_new_cluster) survivor.restart_with(options);
    await_writes();
    ++site_.report.machine_losses;
    for (ListedMachine* machine : dead) machine->is_dead = false;
    await([&] { return leader() ? "" : "the successor has no leader"; });
    draws_.chance(2, 3) ? return_to_successor(dead, old) : replace_machines(dead);
  }

  void return_to_successor(const Machines& machines, const ClusterLife& old) {
    const Index committed = old.committed;
    for (ListedMachine* machine : machines) {
      machine->reaches_backup = draws_.chance(1, 2);
      machine->boot();
    }
    pass(seconds(5));
    require(old.committed == committed, [] { return "a replaced timeline commits beside its successor"; });
  }

  void replace_machines(const Machines& machines) {
    using enum StartMode;
    const ClusterLife* const successor = site_.oracle.serving();
    for (ListedMachine* machine : machines) {
      const StartMode mode = any_mode({members, join_endpoint, initial_cluster, discovery_srv});
      machine->lose_disk();
      machine->restart_with({mode, mode == join_endpoint ? std::vector<ListedMember>() : site_.members});
    }
    for (ListedMachine* machine : machines) {
      const std::string& name = machine->listed().name;
      await([&] { return machine->directory() != nullptr ? "" : name + " does not join the successor"; });
      require(machine->directory()->life == successor, [&] { return name + " founds a cluster beside a recovered one"; });
    }
  }

  /// A test machine recovers from production's backup and writes to it. A follower that is cut off then reads of a successor there.
  void drill_by_mistake() {
    if (!site_.backup || !end_other_faults()) return;
    const SavedState saved = site_.backup->timelines().back().saved;
    ListedMachine& test = add_visitor("d1");
    const evidence::Succession succession{
        .token = site_token, .id = ClusterId(draws_.next() | 1U), .self = test.listed(), .listed = {test.listed()}};
    test.restore(restore::plan_recovery(saved.data.state, succession, test.wall_clock()).value(), saved);
    test.boot();
    await([&] { return site_.backup->find(succession.id) != nullptr ? "" : "the drill writes no backup"; });
    test.crash();
    const Machines two = pick(2);
    ListedMachine& follower = *(two.front()->endpoint() == leader() ? two.back() : two.front());
    set_cut(follower, true);
    if (draws_.chance(1, 2)) follower.restart_with(follower.volume().options);
    await([&] {
      return follower.directory()->rival_note.empty() ? "a member without a leader ignores a successor in the backup" : "";
    });
    pass(seconds(2));
    set_cut(follower, false);
    await([&] {
      for (const auto& machine : site_.machines)
        require(machine.get() == &follower || machine->engine() != nullptr,
                [&] { return "a drill has stopped " + machine->listed().name + ", which had a quorum"; });
      return trouble();
    });
    ++site_.report.drills;
  }

  /// conclave-restore undoes the last writes. When all disks are lost later, the backup must lead to the restored cluster.
  void restore_and_lose_all() {
    if (!site_.backup || !end_other_faults()) return;
    const SavedState saved = site_.backup->timelines().back().saved;
    pass(seconds(3));
    for (const auto& machine : site_.machines) machine->lose_disk();
    ListedMachine& first = any_machine();
    const auto cluster = restore::plan_cluster(site_token, {first.listed()}, saved.data.state);
    const ClusterLife& restored = *first.restore(cluster.value(), saved).life;
    heal();
    await([&] { return trouble(); });
    await_writes();
    pass(seconds(3));
    for (const auto& machine : site_.machines) machine->lose_disk();
    heal();
    insist_on_recovery(any_machine(), restored);
    require(site_.oracle.serving()->parent == &restored,
            [] { return "a recovery goes back to the history that a restore has abandoned"; });
    ++site_.report.restores_recovered;
  }

  /// The disks return after a recovery: beside the successor, while it is down, or when its own disks are gone too.
  void unmount_disks() {
    std::vector<std::pair<ListedMachine*, Volume>> shelf;
    for (ListedMachine* machine : pick(majority())) {
      shelf.emplace_back(machine, machine->mount({}));
      machine->boot();
    }
    await_recovery(any_machine(), false);
    const std::uint64_t fate = draws_.below(3);
    for (const auto& machine : site_.machines) {
      if (fate != 0) machine->crash();
      if (fate == 2) machine->lose_disk();
    }
    if (fate == 2) shelf.resize(1);
    for (auto& [machine, volume] : shelf) machine->mount(volume);
    pass(seconds(3));
    for (auto& [machine, volume] : shelf) machine->boot();
    pass(seconds(4));
    for (const auto& machine : site_.machines) machine->boot();
  }

  void consult_across_cut(ListedMachine& alone) {
    const int before = operator_.commands();
    pass(swarm_.election_timeout() * 6);
    operator_.reaches_all = true;
    const std::string problem = operator_.consult(alone);
    operator_.reaches_all = false;
    require(operator_.commands() == before,
            [&] { return "the doctor advises a recovery beside a quorum that it reaches: " + problem; });
  }

  /// Afterwards members restart, which must not decide between the two histories.
  void recover_behind_cut() {
    ListedMachine& alone = any_machine();
    const bool looks_from_outside = draws_.chance(1, 3) && end_other_faults() && leader() != alone.endpoint();
    alone.reaches_backup = draws_.chance(1, 4);
    set_cut(alone, true);
    if (looks_from_outside) consult_across_cut(alone);
    await_recovery(alone, true);
    set_cut(alone, false);
    pass(seconds(5));
    const Machines restarted = pick(draws_.between(1, site_.machines.size()));
    for (ListedMachine* machine : restarted) machine->crash();
    for (ListedMachine* machine : restarted) {
      pass(seconds(2));
      machine->boot();
    }
  }

  /// It has the longest log, but not the newest.
  void depose_leader() {
    if (!leader()) return;
    ListedMachine& deposed = at(*leader());
    set_cut(deposed, true);
    for (int entry = 0; entry < 150; ++entry) {
      deposed.deliver(engine::RollCallAsked{});
      pass(milliseconds(3));
    }
    pass(seconds(5));
    std::size_t lost = 0;
    for (ListedMachine* machine : pick(site_.machines.size())) {
      machine != &deposed&& lost++ < majority() ? machine->lose_disk() : machine->crash();
      machine->boot();
    }
    set_cut(deposed, false);
    await_recovery(any_machine(), false);
  }

  void damage_beside_dead_disks() {
    if (!trouble().empty() || site_.machines.size() < 3) return;
    Machines dead = pick(site_.machines.size() - majority() + 1);
    ListedMachine& damaged = *dead.back();
    dead.pop_back();
    for (ListedMachine* machine : dead)
      draws_.chance(1, 2) ? machine->set_disk_full(true) : machine->directory()->storage->log_disk().hang();
    const DataDirectory* data = damaged.directory();
    damaged.damage_data();
    pass(seconds(8));
    require(damaged.directory() == data,
            [&] { return damaged.listed().name + " gives up its data, although the others cannot store a write"; });
    for (ListedMachine* machine : dead) machine->set_disk_full(false);
    for (DataDirectory& directory : site_.directories) directory.storage->log_disk().heal();
  }

  /// Only --members can tell a member the new addresses of all its peers.
  void move_all() {
    for (ListedMember& member : site_.members) {
      site_.machine_named(member.name).crash();
      site_.machine_named(member.name).volume().options.mode = StartMode::members;
      site_.machine_named(member.name).move_to(member.peer_address.insert(0, "new."));
    }
    for (const auto& machine : site_.machines) machine->boot();
  }

  ListedMachine& add_visitor(const std::string& name) {
    const Endpoint endpoint = 100 + visitors_.size();
    return *site_.visitors.emplace_back(
        &visitors_.emplace_back(site_, endpoint, ListedMember{name, "visitor" + std::to_string(endpoint) + ":7401"}));
  }

  void start_clone() {
    const ListedMachine& original = any_machine();
    if (!trouble().empty() || original.directory()->newest_membership().voters.size() < 3) return;
    ListedMachine& clone = add_visitor(original.listed().name);
    clone.clone(*original.directory());
    clone.restart_with({original.volume().options.mode, original.volume().options.list});
    pass(seconds(8));
    clone.boot();  // calls off a restart by its service manager
    clone.lose_disk();
  }

  /// It has copied the options, but has a list of its own. The backup does not grow meanwhile, as that of an idle cluster.
  void start_stranger() {
    if (!trouble().empty() || losses_max() < site_.machines.size() || site_.recover_after == Duration(0)) return;
    for (const auto& machine : site_.machines) machine->reaches_backup = false;
    ListedMachine& stranger = add_visitor("d1");
    set_cut(stranger, draws_.chance(1, 2));
    stranger.boot();
    pass(seconds(20));
    require(stranger.directory() == nullptr,
            [] { return "a machine with copied options has forked a cluster that has all its disks"; });
    stranger.crash();
  }

  /// One member comes back with a list of its own and --restore-from, and then gets the usual list again.
  void restore_one() {
    ListedMachine& machine = any_machine();
    if (!trouble().empty()) return;
    const SavedState snapshot = read_state(*machine.directory(), site_.batches);
    pass(seconds(3));
    machine.lose_disk();
    const std::vector alone{machine.listed()};
    const lifecycle::start::Found found{ClusterId(draws_.next() | 1U), engine::founding_membership(site_token, alone).value()};
    machine.restore(restore::plan_restore(snapshot.data.state, site_token, alone, found.cluster, found.membership).value(),
                    snapshot);
    machine.boot();
  }

  [[nodiscard]] bool has_any_copy() const {
    return losses_max() == site_.machines.size() || std::ranges::any_of(site_.machines, [](const auto& machine) {
             const DataDirectory* data = machine->directory();
             const auto& summary = machine->volume().summary;
             return (summary && !summary->index.is_zero()) ||
                    (data != nullptr && !data->damaged && !data->storage->log_disk().image().last().index.is_zero());
           });
  }

  [[nodiscard]] int histories_left() const {
    std::set<ClusterId> clusters;
    for (const auto& machine : site_.machines)
      if (machine->directory() != nullptr) clusters.insert(machine->directory()->cluster);
    if (site_.backup && !site_.backup->timelines().empty()) clusters.insert(site_.backup->timelines().back().copy.history.cluster);
    return std::max(1, static_cast<int>(clusters.size()));
  }

  void follow_the_doctor() {
    const int commands_max = 2 * histories_left();
    for (const auto& machine : site_.machines) machine->reaches_backup = true;
    if (!has_any_copy())
      for (const auto& machine : site_.machines) machine->lose_disk();
    heal();
    operator_.allow_one_more_choice();
    const int before = operator_.commands();
    std::string problem;
    for (const Instant bound = world_.now() + seconds(200); world_.now() < bound; pass(seconds(2))) {
      // The last line of a member that exits says to start it with an empty directory.
      for (const auto& machine : site_.machines) {
        if (machine->is_up() || machine->driver().failures() < 3 || !leader()) continue;
        machine->lose_disk();
        machine->boot();
      }
      problem = operator_.consult(any_machine());
      if (problem.empty() && trouble().empty()) return;
      require(operator_.commands() - before <= commands_max, [&] { return "the doctor's commands lead nowhere: " + problem; });
    }
    await([&] { return "the doctor says: " + problem + "; " + trouble(); });
  }

  ObedientOperator operator_;
  std::deque<ListedMachine> visitors_;
  bool has_nemesis_ = false;
};

}  // namespace

void run_disasters(World& world, const RunOptions& options, SiteReport& report) {
  DisastersWorld(world, options, report).run(options.duration);
}

void run_disasters_world(World& world, const RunOptions& options) {
  SiteReport report;
  run_disasters(world, options, report);
}

}  // namespace conclave::sim
