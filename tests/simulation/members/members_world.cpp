#include "members/members_world.hpp"

#include <algorithm>

#include "engine/workload.hpp"
#include "members/staff.hpp"

namespace conclave::sim {
namespace {

/// The least calm that a leader wants after something happened is ten seconds.
constexpr Duration calm_again = seconds(13);
constexpr Duration whole_within = seconds(90);

class MembersWorld {
 public:
  MembersWorld(World& world, const RunOptions& options)
      : world_(world),
        draws_(world.stream(1)),
        storm_(draws_.chance(1, 2)),
        swarm_(draw(options)),
        network_(world, swarm_.network),
        store_(world),
        cluster_(world, network_, raft_, store_, swarm_,
                 [](EngineWorld& shared, SimClient& client, test::History& history) {
                   return std::make_unique<Workload>(shared, client, history);
                 }),
        oracle_(cluster_.shared()),
        staff_(cluster_, oracle_, world.stream(72)) {
    raft::Membership founders;
    for (const auto& [id, node] : cluster_.shared().nodes) {
      founders.voters.push_back(id);
      founders.members.push_back(record_of(id));
    }
    for (const MemberId id : founders.voters) oracle_.begins(id, founders);
    oracle_.strict = !storm_;
    cluster_.shared().on_log_write = [this](const EngineNode& writer, const raft::Write& write) {
      oracle_.saw_write(writer, write);
    };
    cluster_.on_change_wanted = [this](Prng&) { staff_.change(); };
  }

  void run(const RunOptions& options) {
    raft::ClusterSettings wanted;
    patience_ = seconds(draws_.between(3, 6));
    wanted.replace_after_millis = static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(patience_).count());
    wanted.replace_after_start_millis = 2 * wanted.replace_after_millis;
    staff_.start(wanted, draws_.chance(1, 2));
    cluster_.start();
    if (storm_)
      weather_the_storm(options.duration);
    else
      for (auto left = options.duration; left > Duration{}; left -= seconds(5)) trouble_once();
    cluster_.heal();
    staff_.upgrade_all();
    world_.run_until(world_.now() + seconds(2));
    cluster_.stop_work();
    await_whole();
    finish();
  }

 private:
  [[nodiscard]] Swarm draw(const RunOptions& options) {
    Swarm swarm = draw_swarm(draws_, options.members);
    if (!storm_) calm_down(swarm, draws_);
    // Who may be sent one small entry at a time never catches up with a busy leader.
    swarm.tiny_raft_limits = false;
    swarm.weights[static_cast<std::size_t>(Fault::change_membership)] = 20;
    return swarm;
  }

  void weather_the_storm(Duration duration) {
    const Instant end = world_.now() + duration;
    nemesis_.emplace(world_, network_, cluster_, swarm_).start(end);
    world_.run_until(end + swarm_.fault_lasts_max);
  }

  /// One thing goes wrong, or is changed, in a cluster that is whole.
  void trouble_once() {
    await_whole();
    const std::vector<Endpoint> nodes = cluster_.nodes();
    const Endpoint one = nodes[draws_.below(nodes.size())];
    switch (draws_.below(6)) {
      case 0: cluster_.pause(one, draws_.between(milliseconds(100), patience_ - seconds(1)), draws_.chance(1, 2)); break;
      case 1: cut_off_two(); break;
      case 2:
        for (const Endpoint node : nodes) {
          cluster_.crash(node);
          world_.after(draws_.between(Duration{}, seconds(2)), "start again", [this, node] { cluster_.restart(node); });
        }
        break;
      case 3: staff_.lose_one(); return;
      default: staff_.change(); return;
    }
    world_.run_until(world_.now() + 3 * patience_ + calm_again);
  }

  /// For longer than a voter may be silent. Two of fewer than five could be a majority.
  void cut_off_two() {
    std::vector<Endpoint> voters = staff_.voters();
    if (voters.size() < 5) return;
    draws_.shuffle(voters);
    voters.resize(2);
    const Duration span = draws_.between(patience_, 3 * patience_);
    for (const Endpoint away : voters) {
      for (const Endpoint other : cluster_.nodes()) {
        if (std::ranges::find(voters, other) != voters.end()) continue;
        network_.cut(away, other);
        network_.cut(other, away);
        world_.after(span, "mend", [this, away, other] {
          network_.mend(away, other);
          network_.mend(other, away);
        });
      }
    }
  }

  void await_whole() {
    const Instant bound = world_.now() + whole_within;
    for (std::string trouble = staff_.trouble(); !trouble.empty(); trouble = staff_.trouble()) {
      require(world_.now() < bound, [&] { return "the cluster does not become whole: " + trouble + cluster_.explain(); });
      world_.run_until(world_.now() + milliseconds(200));
    }
  }

  void finish() {
    world_.run_until(world_.now() + seconds(10));  // clients learn of the sessions that they have lost
    cluster_.prove_life();
    const Instant bound = world_.now() + seconds(60);
    while (!cluster_.converged()) {
      staff_.switch_off_stranded();
      require(world_.now() < bound, [&] { return "liveness: a healed cluster does not get anywhere" + cluster_.explain(); });
      world_.run_until(world_.now() + milliseconds(100));
    }
    cluster_.judge(true);
  }

  World& world_;
  Prng draws_;
  bool storm_;
  Swarm swarm_;
  Network network_;
  RaftOracle raft_;
  StoreOracle store_;
  EngineCluster cluster_;
  MembersOracle oracle_;
  Staff staff_;
  std::optional<Nemesis> nemesis_;  // its last timer may fire after the storm
  Duration patience_{};
};

}  // namespace

void run_members_world(World& world, const RunOptions& options) { MembersWorld(world, options).run(options); }

}  // namespace conclave::sim
