#pragma once

#include <memory>
#include <vector>

#include "conclave/client/session_core.hpp"
#include "conclave/test/history.hpp"
#include "core/nemesis.hpp"
#include "core/runner.hpp"
#include "engine/engine_node.hpp"
#include "engine/peer_mesh.hpp"
#include "engine/program.hpp"

namespace conclave::sim {

[[nodiscard]] engine::Config draw_config(const Swarm& swarm, MemberId self, Prng& prng);
[[nodiscard]] client::SessionOptions draw_options(const Swarm& swarm, Prng& prng);

/// A cluster of real engines with real clients.
class EngineCluster final : public Target {
 public:
  /// Begins with `swarm.members` voters. Clients also know the `endpoints` of members that the caller adds.
  EngineCluster(World& world, Network& network, RaftOracle& raft, StoreOracle& store, const Swarm& swarm, const MakeProgram& make,
                const std::vector<std::string>& endpoints = {});
  ~EngineCluster() override;

  [[nodiscard]] EngineWorld& shared() { return shared_; }
  /// Asks this member something as an operator does, who does not wait for the answer.
  void ask(Endpoint node, engine::ClientBody body);
  /// One more member, which knows of these and does not run yet.
  EngineNode& add(MemberId id, const raft::Membership& known, const std::function<void(engine::Config&)>& configure = {});
  /// The nemesis wants the members changed.
  std::function<void(Prng&)> on_change_wanted = [](Prng&) {};

  void start();
  void heal();
  /// Every member has applied what was committed when this was last asked, everybody is answered, every watch is up to date, and
  /// every lease that was due has ended.
  [[nodiscard]] bool converged();
  [[nodiscard]] std::size_t clients_alive() const {
    return static_cast<std::size_t>(std::ranges::count_if(workloads_, [](const auto& workload) { return workload->alive(); }));
  }
  [[nodiscard]] bool has_working_client(Instant now) const {
    return std::ranges::any_of(workloads_, [now](const auto& workload) { return now < workload->works_until(); });
  }
  [[nodiscard]] std::string explain() const;
  void stop_work();
  void prove_life();
  /// Judges what clients were told. `all_writers_known`: every write is in the history that the programs keep.
  void judge(bool all_writers_known);

  // Target
  [[nodiscard]] std::vector<Endpoint> nodes() const override;
  [[nodiscard]] std::vector<Endpoint> clients() const override;
  [[nodiscard]] bool is_up(Endpoint node) const override { return at(node).is_up(); }
  [[nodiscard]] std::optional<Endpoint> leader() const override;
  void crash(Endpoint node) override { at(node).crash(); }
  void restart(Endpoint node) override { at(node).boot(); }
  void pause(Endpoint node, Duration span, bool clock_stops) override { at(node).pause(span, clock_stops); }
  void slow_disk(Endpoint node, Duration span) override;
  void fail_disk(Endpoint node) override { at(node).storage().log_disk().fail_next(); }
  void transfer(Endpoint from, Endpoint to) override;
  void change_membership(Prng& prng) override { on_change_wanted(prng); }
  void checkpoint(Endpoint node) override;
  void close_link(Endpoint one, Endpoint other) override;
  void fill_disk(Endpoint node, Duration span, bool full) override;

 private:
  [[nodiscard]] EngineNode& at(Endpoint node) const { return *shared_.nodes.at(MemberId(node)); }

  EngineWorld shared_;
  PeerMesh mesh_;
  test::History history_;
  std::vector<std::unique_ptr<Program>> workloads_;
  Index committed_;  // by any member, when converged() looked last
};

enum class Weather : std::uint8_t {
  faults,  ///< of the swarm's mixture, and then all is healed
  calm,    ///< nothing fails; the leadership may be handed over
};

/// A cluster whose clients run programs that `make` makes. Throws Violation.
void run_cluster(World& world, const RunOptions& options, const MakeProgram& make, bool all_writers_known,
                 Weather weather = Weather::faults);

/// One run of one seed. Throws Violation.
void run_engine_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
