#include "leases/leases_world.hpp"

#include <algorithm>

#include "engine/engine_cluster.hpp"
#include "leases/holder.hpp"

namespace conclave::sim {
namespace {

Swarm swarm_with_slow_disks(Prng& draws, const RunOptions& options) {
  Swarm swarm = draw_swarm(draws, options.members);
  const auto faults = swarm.weights;
  calm_down(swarm, draws);
  swarm.weights = faults;
  for (const Fault fault : {Fault::crash_leader, Fault::isolate_leader, Fault::cut_clients})
    swarm.weights[static_cast<std::size_t>(fault)] += 3;
  swarm.tiny_limits = false;
  swarm.narrow_batches = true;
  swarm.network.delay_spread = std::min<Duration>(swarm.network.delay_spread, milliseconds(10));
  swarm.disk.flush_min = milliseconds(draws.between(5, 15));
  swarm.disk.flush_spread = milliseconds(5);
  return swarm;
}

class LeasesRun {
 public:
  LeasesRun(World& world, const RunOptions& options) : world_(world), swarm_(swarm_with_slow_disks(draws_, options)) {}

  void run() {
    cluster_.shared().on_pass = [this](const EngineNode& node) { check_trust(*node.engine()); };
    cluster_.start();
    await("the leases are not granted", [this] { return std::ranges::all_of(holders_, &LeaseHolder::holds_all); });
    pass(seconds(6));
    for (LeaseHolder* const holder : holders_) holder->may_lose = false;
    flood();
    only_renew();
    scan_steadily();
    scan_slowly();
    for (int round = 0; round < 2; ++round) {
      stall(draws_.between(seconds(1), seconds(15)));
      pass(seconds(3));
    }
    attack();
  }

 private:
  void pass(Duration span) { world_.run_until(world_.now() + span); }

  void await(const std::string& what, const std::function<bool()>& holds) {
    for (const Instant bound = world_.now() + seconds(60); !holds(); pass(milliseconds(100)))
      require(world_.now() < bound, [&] { return "liveness: " + what + cluster_.explain(); });
  }

  void check_trust(const engine::Engine& engine) {
    newest_term_ = std::max(newest_term_, engine.core().term());
    if (!engine.core().is_term_committed() || engine.core().term() != newest_term_) return;
    if (engine.machine().applied() != engine.core().status().committed) return;
    for (const LeaseHolder* const holder : holders_) holder->check_trust(engine);
  }

  void flood() {
    for (LeaseHolder* const holder : holders_) holder->slowest_write = {};
    holders_.front()->flood_until(world_.now() + seconds(2));
    pass(seconds(8));
    for (const LeaseHolder* const holder : std::span(holders_).subspan(1)) {
      require(holder->slowest_write < seconds(1), [&] {
        return "a small write waits " + std::to_string(holder->slowest_write / milliseconds(1)) + " ms behind a flood";
      });
    }
  }

  /// Without writes to share, the renewals wait for each other.
  void only_renew() {
    for (LeaseHolder* const holder : holders_) holder->writes = false;
    pass(seconds(6));
    for (LeaseHolder* const holder : holders_) holder->writes = true;
  }

  void limit_work(std::optional<Duration> longest) {
    for (const auto& [id, node] : cluster_.shared().nodes) node->work_max = longest;
  }

  /// Lateness is measured by the world's clock, because the cluster's clock cannot show that it stands.
  void scan_steadily() {
    constexpr seconds ttl{3};
    constexpr seconds slack{1};
    limit_work(std::min<Duration>(swarm_.election_timeout() / 4, milliseconds(100)));
    LeaseHolder& scanner = *holders_.front();
    scanner.abandon_lease(ttl);
    await("a lease is not granted", [&] { return !scanner.abandoned.is_zero(); });
    for (int caller = 0; caller < 8; ++caller) scanner.scan_until(world_.now() + ttl + slack);
    pass(ttl + slack);
    const auto has_ended = [&](const auto& node) { return !node.second->engine()->machine().lease(scanner.abandoned, false); };
    require(std::ranges::any_of(cluster_.shared().nodes, has_ended),
            [] { return std::string("a dead lease outlives its TTL beside long entries"); });
    pass(seconds(2));
  }

  /// One entry outlasts the leases on some of the members.
  void scan_slowly() {
    limit_work(seconds(12));
    holders_.front()->scan_until(world_.now() + milliseconds(1));
    pass(seconds(1));
    limit_work(std::nullopt);
    pass(seconds(15));
  }

  void stall(Duration span) {
    const std::uint64_t thirds = draws_.between(1, 3);
    for (const auto& [id, node] : cluster_.shared().nodes)
      if (draws_.chance(thirds, 3)) node->storage().log_disk().hang();
    pass(span);
    for (const auto& [id, node] : cluster_.shared().nodes) {
      node->storage().log_disk().heal();
      pass(draws_.between(Duration(), milliseconds(200)));
    }
  }

  void attack() {
    for (LeaseHolder* const holder : holders_) {
      holder->may_lose = true;
      holder->ttl_min = milliseconds(2000);
    }
    const Instant end = world_.now() + seconds(25);
    nemesis_.start(end);
    holders_.front()->scan_until(end);
    while (world_.now() < end) {
      stall(draws_.between(milliseconds(300), seconds(6)));
      pass(draws_.between(Duration(), seconds(3)));
    }
    pass(swarm_.fault_lasts_max);
    cluster_.heal();
    cluster_.stop_work();
    cluster_.prove_life();
    await("a healed cluster does not get anywhere", [this] { return cluster_.converged(); });
    cluster_.judge(false);
  }

  World& world_;
  Prng draws_ = world_.stream(1);
  const Swarm swarm_;
  Network network_{world_, swarm_.network};
  RaftOracle raft_;
  StoreOracle store_{world_};
  std::vector<LeaseHolder*> holders_;
  EngineCluster cluster_{world_, network_, raft_, store_, swarm_, [this](EngineWorld& shared, SimClient& client, test::History&) {
                           auto holder = std::make_unique<LeaseHolder>(shared, client);
                           holders_.push_back(holder.get());
                           return holder;
                         }};
  Nemesis nemesis_{world_, network_, cluster_, swarm_};
  Term newest_term_;
};

}  // namespace

void run_leases_world(World& world, const RunOptions& options) { LeasesRun(world, options).run(); }

}  // namespace conclave::sim
