#include "disasters/rollbacks_world.hpp"

#include "conclave/raft/log_loss.hpp"
#include "raft/raft_cluster.hpp"

namespace conclave::sim {

bool run_rollback(World& world) {
  Prng draws = world.stream(1);
  Swarm swarm = draw_swarm(draws, draws.chance(1, 2) ? 3 : 5);
  swarm.voters = swarm.members;
  // Raft promises nothing if the member votes before it has heard from a leader, so nothing may cause an election.
  calm_down(swarm, draws);
  Network network(world, swarm.network);
  RaftOracle oracle;
  RaftCluster cluster(world, network, oracle, swarm);
  const auto await = [&](const std::string& what, const auto& holds) {
    for (const Instant bound = world.now() + swarm.election_timeout() * 60; !holds();) {
      require(world.now() < bound, [&] { return "liveness: " + what + cluster.explain(); });
      world.run_until(world.now() + milliseconds(50));
    }
  };
  const auto await_writes = [&] {
    world.run_until(world.now() + draws.between(Duration(0), seconds(2)));
    cluster.heal();
    await("the cluster commits nothing", [&] { return cluster.converged(); });
  };
  cluster.start(Instant::max());
  await_writes();
  const Endpoint leader = cluster.leader().value();
  RaftNode& member = cluster.at((leader + draws.below(swarm.members - 1)) % swarm.members + 1);
  RaftNode::Image image = member.image();
  await_writes();
  member.roll_back(std::move(image));
  const Index target = oracle.committed_max().plus(20);
  await("the others stop", [&] { return oracle.committed_max() >= target; });
  await("a member with a rolled-back disk neither catches up nor says so", [&] {
    const auto loss = raft::log_loss(*member.core());
    return loss ? loss->replaceable : member.applied().id.index >= target;
  });
  return raft::log_loss(*member.core()).has_value();
}

void run_rollbacks_world(World& world, const RunOptions&) { static_cast<void>(run_rollback(world)); }

}  // namespace conclave::sim
