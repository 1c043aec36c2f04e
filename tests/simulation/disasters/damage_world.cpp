#include "disasters/damage_world.hpp"

#include <algorithm>

#include "engine/engine_cluster.hpp"
#include "engine/workload.hpp"

namespace conclave::sim {
namespace {

class DamageWorld {
 public:
  explicit DamageWorld(World& world)
      : world_(world),
        draws_(world.stream(1)),
        swarm_(draw()),
        network_(world, swarm_.network),
        store_(world),
        cluster_(world, network_, raft_, store_, swarm_, [](EngineWorld& shared, SimClient& client, test::History& history) {
          return std::make_unique<Workload>(shared, client, history);
        }) {}

  void run(const RunOptions& options) {
    const Instant end = world_.now() + options.duration;
    calm_at_ = end + swarm_.fault_lasts_max;
    cluster_.start();
    nemesis_.emplace(world_, network_, cluster_, swarm_).start(end);
    while (world_.now() < end) {
      for (const auto& [id, node] : cluster_.shared().nodes) node->damage_history(draws_.between(Duration(0), seconds(1)));
      world_.run_until(world_.now() + draws_.between(Duration(0), seconds(3)));
    }
    await("the storm does not end", [&] { return healed_; });
    cluster_.stop_work();
    world_.run_until(world_.now() + seconds(10));  // clients learn of the sessions that they have lost
    cluster_.prove_life();
    await("a healed cluster does not get anywhere", [&] { return cluster_.converged(); });
    cluster_.judge(true);
  }

 private:
  [[nodiscard]] Swarm draw() {
    Swarm swarm = draw_swarm(draws_, draws_.chance(1, 2) ? 3 : 5);
    swarm.voters = swarm.members;
    swarm.tiny_raft_limits = false;  // one small entry at a time never catches up with a busy leader
    return swarm;
  }

  void await(const std::string& what, const std::function<bool()>& holds) {
    for (const Instant bound = std::max(world_.now(), calm_at_) + seconds(90); !holds();) {
      require(world_.now() < bound, [&] { return "liveness: " + what + cluster_.explain(); });
      if (world_.now() >= calm_at_ && !std::exchange(healed_, true)) cluster_.heal();
      if (world_.now() >= calm_at_ + seconds(10)) cluster_.stop_work();
      world_.run_until(world_.now() + milliseconds(200));
    }
  }

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  RaftOracle raft_;
  StoreOracle store_;
  EngineCluster cluster_;
  std::optional<Nemesis> nemesis_;
  Instant calm_at_{};
  bool healed_ = false;
};

}  // namespace

void run_damage_world(World& world, const RunOptions& options) { DamageWorld(world).run(options); }

}  // namespace conclave::sim
