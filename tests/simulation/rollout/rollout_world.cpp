#include "rollout/rollout_world.hpp"

#include "engine/engine_cluster.hpp"
#include "rollout/calm_fleet.hpp"
#include "rollout/incidents.hpp"
#include "rollout/noisy_fleet.hpp"

namespace conclave::sim::rollout {

namespace {

constexpr int duration_factor = 30;
/// Enough for five machines in turn, each with a warning to its users and a slow boot.
constexpr Duration recovery_max = std::chrono::minutes(45);

/// For the clients that every EngineCluster has. The machines bring their own.
struct NoProgram final : Program {
  void start() override {}
  void stop() override {}
  void prove_life() override {}
  [[nodiscard]] bool alive() const override { return true; }
  void judge(Revision) const override {}
  [[nodiscard]] bool watched_up_to(Revision) const override { return true; }
  void lease_ended(LeaseId) const override {}
};

/// The cluster is healthy between its spells of faults, so that the rules with time limits apply.
Swarm draw_cluster(Prng& prng, const RunOptions& options) {
  Swarm swarm = draw_swarm(prng, options.members.value_or(prng.chance(1, 5) ? 3 : 1));
  calm_down(swarm, prng);
  swarm.tiny_limits = false;
  swarm.tick = milliseconds(200);
  swarm.network.delay_spread = std::min<Duration>(swarm.network.delay_spread, milliseconds(20));
  for (const Fault fault : {Fault::partition_halves, Fault::isolate_leader, Fault::cut_one_way, Fault::cut_clients,
                            Fault::clog_into_leader, Fault::crash_leader, Fault::crash_all, Fault::pause_leader})
    swarm.weights[static_cast<std::size_t>(fault)] = prng.between(1, 10);
  return swarm;
}

Service draw_web_service(Prng& prng, std::size_t instances) {
  if (prng.chance(1, 3)) return {"web", std::nullopt, 1};
  if (prng.chance(1, 2)) return {"web", discovery::Minimum{50, true}, (instances + 1) / 2};
  return {"web", discovery::Minimum{instances - 1, false}, instances - 1};
}

/// Two machines run `pair`, or a database whose checks tell the primary from the replica.
void add_pair(Prng& prng, std::vector<MachineState>& machines) {
  const bool has_roles = prng.chance(2, 3);
  for (std::size_t i = 0; i < 2; ++i) {
    if (!has_roles) {
      machines[i].instances.push_back({{"pair", std::nullopt, 1}});
      continue;
    }
    machines[i].role = i == 0 ? "primary" : "replica";
    for (const char* role : {"primary", "replica"}) machines[i].instances.push_back({{"db", std::nullopt, 1}, role});
  }
}

/// Every machine runs `web`, and one runs `single`.
std::vector<MachineState> draw_machines(Prng& prng) {
  const std::size_t count = prng.chance(1, 2) ? 3 : prng.between(4, 5);
  const std::size_t groups = prng.chance(1, 2) ? prng.between(1, 2) : prng.between(1, 3);
  const bool has_spare = count == 4 && prng.chance(2, 3);  // half of three instances is as many as half of four
  const Service web = draw_web_service(prng, has_spare ? count - 1 : count);
  std::vector<MachineState> machines;
  for (std::size_t i = 0; i < count; ++i)
    machines.push_back({"m" + std::to_string(i), "g" + std::to_string(i % groups), {Instance{web}}, i < 2});
  machines.back().may_retire = has_spare;
  if (prng.chance(1, 5)) machines[prng.below(3)].is_busy = true;
  if (prng.chance(1, 2)) add_pair(prng, machines);
  machines[prng.below(count)].instances.push_back({{"single", std::nullopt, 0}});
  if (prng.chance(1, 3))
    for (MachineState& machine : machines)
      if (prng.chance(3, 4)) machine.instances.push_back({{neglected_service, std::nullopt, 0}});
  return machines;
}

void run_fleet(EngineWorld& shared, Nemesis& nemesis, Duration duration, Report& report) {
  World& world = shared.world;
  Prng prng = world.stream(8999);
  std::vector<MachineState> states = draw_machines(prng);
  Oracle oracle(shared, states, report);
  std::deque<Machine> machines;
  for (MachineState& state : states) {
    note(world, state.name, "is in group " + state.group);
    machines.emplace_back(shared, state, oracle, report);
  }
  Unit<OperatorProcess> commands(shared);
  commands.start(oracle.jobs(), report);
  Incidents incidents(shared, machines, *commands.running(), oracle.stored(), nemesis);
  const auto run_for = [&](Duration span, bool with_faults) {
    for (const Instant end = world.now() + span; world.now() < end;) {
      world.run_until(world.now() + tick_interval);
      oracle.tick();
      incidents.tick(with_faults);
      for (Machine& machine : machines) machine.tick();
    }
  };

  run_for(settle_time, false);
  incidents.set_up();
  run_for(duration, true);
  run_for(incident_span_max, false);
  incidents.end();
  // A run and the last update have a trial each, and the repair of a first machine begins one again.
  const Instant deadline = world.now() + recovery_max + 4 * incidents.trial();
  for (; !oracle.unfinished().empty(); run_for(seconds(1), false))
    require(world.now() < deadline, [&] { return "liveness: the rollout does not finish after the faults" + oracle.unfinished(); });
  oracle.jobs().judge(shared.store.reference());
}

}  // namespace

void run_counted(World& world, const RunOptions& options, Report& report, Fleet fleet) {
  Prng prng = world.stream(1);
  const Swarm swarm = draw_cluster(prng, options);
  Network network(world, swarm.network);
  RaftOracle raft;
  StoreOracle store(world);
  EngineCluster cluster(world, network, raft, store, swarm, [](EngineWorld&, SimClient& client, test::History&) {
    client.stop();
    return std::make_unique<NoProgram>();
  });
  Nemesis nemesis(world, network, cluster, swarm);
  cluster.start();
  if (fleet == Fleet::noisy) return run_noisy_fleet(cluster.shared(), report);
  if (fleet == Fleet::calm) return run_calm_fleet(cluster.shared(), report);
  run_fleet(cluster.shared(), nemesis, options.duration * duration_factor, report);
}

void run_world(World& world, const RunOptions& options) {
  Report report;
  const std::uint64_t eighth = world.stream(8996).below(8);
  run_counted(world, options, report, eighth == 0 ? Fleet::noisy : eighth <= 2 ? Fleet::calm : Fleet::faulty);
}

}  // namespace conclave::sim::rollout
