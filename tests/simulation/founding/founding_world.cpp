#include "founding/founding_world.hpp"

#include <algorithm>

#include "engine/engine_cluster.hpp"
#include "founding/site_operator.hpp"

namespace conclave::sim {
namespace {

constexpr Duration recovery_max = seconds(90);

/// A program that writes new keys. It is restarted some time after it finds that its cluster is gone.
class KeyWriter {
 public:
  KeyWriter(Site& site, SimClient& client) : site_(site), client_(client), prng_(site.world.stream(8400 + client.endpoint())) {
    client_.on_crash = [this] {
      life_ = nullptr;
      under_way_ = 0;
      refused_ = false;
    };
    write_later();
  }

  /// Stops once a write that is submitted from now on is acknowledged.
  void finish() { last_from_ = keys_; }
  [[nodiscard]] bool finished() const { return finished_; }

 private:
  void write_later() {
    site_.world.after(prng_.between(milliseconds(10), milliseconds(300)), "write", [this] {
      if (finished_) return;
      restart_if_refused();
      if (under_way_ < 3) write();
      write_later();
    });
  }

  void restart_if_refused() {
    const std::string& error = client_.core().last_link_error();
    const bool by_timeline = error.find("recreated or restored") != std::string::npos;
    if (!by_timeline && error.find("expected cluster") == std::string::npos) return;
    if (!std::exchange(refused_, true)) {
      ++site_.report.clients_refused;
      site_.report.timelines_refused += by_timeline ? 1U : 0U;
    }
    if (prng_.chance(1, 6)) client_.crash();
  }

  void write() {
    const std::uint64_t number = keys_++;
    const std::string key = "c" + std::to_string(client_.endpoint()) + "/" + std::to_string(number);
    ++under_way_;
    client_.submit(Write{PutOp{key, key}}, prng_.between(milliseconds(300), seconds(5)),
                   [this, key, number](const SimClient::Outcome& outcome) {
                     --under_way_;
                     if (!outcome) return;
                     ++site_.report.writes;
                     life_ = site_.oracle.saw_acknowledgement(life_, client_.last_heard_on(), {key, outcome->header.revision});
                     finished_ = finished_ || (last_from_ && number >= *last_from_);
                   });
  }

  Site& site_;
  SimClient& client_;
  Prng prng_;
  const ClusterLife* life_ = nullptr;  // that has acknowledged writes of this process
  std::uint64_t keys_ = 0;
  std::optional<std::uint64_t> last_from_;
  int under_way_ = 0;
  bool refused_ = false;
  bool finished_ = false;
};

class FoundingWorld final : public Target {
 public:
  FoundingWorld(World& world, const RunOptions& options, FoundingReport& report)
      : world_(world),
        draws_(world.stream(1)),
        swarm_(draw(options)),
        network_(world, swarm_.network),
        site_{{world, network_, {}, {}, 0}, swarm_, report, {}, codec::BatchCodec(), {}, {}, {}},
        operator_(site_) {
    for (Endpoint endpoint = 1; endpoint <= swarm_.members; ++endpoint) {
      site_.members.push_back({"n" + std::to_string(endpoint), "peer" + std::to_string(endpoint) + ":7401"});
      site_.machines.push_back(std::make_unique<ListedMachine>(site_, endpoint));
    }
    for (const Endpoint endpoint : clients()) {
      site_.clients[endpoint] = std::make_unique<SimClient>(site_, endpoint, draw_options(swarm_, draws_), 0);
      writers_.emplace_back(site_, *site_.clients[endpoint]);
    }
  }

  void run(Duration duration) {
    Nemesis nemesis(world_, network_, *this, swarm_);
    const Instant end = world_.now() + duration;
    operator_.start(end);
    nemesis.start(end);
    world_.run_until(end);
    const bool was_whole = operator_.trouble().empty();
    world_.run_until(end + swarm_.fault_lasts_max);
    network_.heal();
    for (const auto& machine : site_.machines) {
      if (machine->directory() != nullptr) machine->directory()->storage->log_disk().heal();
      machine->boot();
    }
    world_.run_until(world_.now() + seconds(4));  // for what is late
    if (!recover() && !was_whole) ++site_.report.self_repairs;
    for (KeyWriter& writer : writers_) writer.finish();
    await([&] { return std::ranges::all_of(writers_, &KeyWriter::finished) ? operator_.trouble() : "a client cannot write"; });
  }

  // Target
  [[nodiscard]] std::vector<Endpoint> nodes() const override {
    std::vector<Endpoint> all;
    for (const auto& machine : site_.machines) all.push_back(machine->endpoint());
    return all;
  }
  [[nodiscard]] std::vector<Endpoint> clients() const override {
    return {client_endpoint_first, client_endpoint_first + 1, client_endpoint_first + 2};
  }
  [[nodiscard]] bool is_up(Endpoint node) const override { return at(node).is_up(); }
  [[nodiscard]] std::optional<Endpoint> leader() const override {
    for (const auto& machine : site_.machines)
      if (machine->engine() != nullptr && machine->engine()->core().is_leader()) return machine->endpoint();
    return std::nullopt;
  }
  void crash(Endpoint node) override { at(node).crash(); }
  void restart(Endpoint node) override { at(node).boot(); }
  void slow_disk(Endpoint node, Duration span) override {
    if (const DataDirectory* directory = at(node).directory()) directory->storage->log_disk().slow_until(world_.now() + span);
  }
  void transfer(Endpoint from, Endpoint to) override {
    const engine::ConnectionId connection(++site_.connections);
    at(from).deliver(engine::ClientConnected{connection, {}});
    at(from).deliver(engine::ClientAsked{connection, engine::RequestId(1), engine::MoveLeaderRequest{at(to).config().self}});
    at(from).deliver(engine::ClientClosed{connection});
  }
  void close_link(Endpoint one, Endpoint) override { at(one).peers().drop_link(); }
  // The other worlds cover these; draw() gives them no weight.
  void pause(Endpoint, Duration, bool) override {}
  void fail_disk(Endpoint) override {}
  void change_membership(Prng&) override {}
  void checkpoint(Endpoint) override {}
  void fill_disk(Endpoint, Duration, bool) override {}

 private:
  [[nodiscard]] ListedMachine& at(Endpoint node) const { return *site_.machines.at(node - 1); }

  [[nodiscard]] Swarm draw(const RunOptions& options) {
    Swarm swarm = draw_swarm(draws_, options.members);
    if (!options.members) swarm.voters = swarm.members = draws_.chance(3, 5) ? 3 : 5;
    for (const Fault fault :
         {Fault::pause, Fault::pause_leader, Fault::fail_disk, Fault::change_membership, Fault::checkpoint, Fault::fill_disk})
      swarm.weights[static_cast<std::size_t>(fault)] = 0;
    // Founding needs every member, so the network must work now and then. One late frame holds up a whole peer link.
    swarm.fault_interval = std::max(swarm.fault_interval, swarm.fault_lasts_max / 2);
    swarm.network.stream_late_permille /= 30;
    swarm.network.delay_spread = std::min<Duration>(swarm.network.delay_spread, milliseconds(10));
    return swarm;
  }

  /// Returns whether the operator had to help.
  bool recover() {
    bool helped = operator_.settle_on_one_history();
    if (!operator_.can_recover()) {
      operator_.start_over();
      helped = true;
    }
    await([&] { return operator_.trouble(); });
    return helped;
  }

  void await(const std::function<std::string()>& trouble) {
    const Instant bound = world_.now() + recovery_max;
    while (!trouble().empty()) {
      require(world_.now() < bound, [&] {
        std::string text = "liveness: the cluster does not become whole: " + trouble();
        for (const auto& machine : site_.machines) text += "\n  " + machine->describe();
        return text;
      });
      world_.run_until(world_.now() + milliseconds(100));
    }
  }

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  Site site_;
  SiteOperator operator_;
  std::deque<KeyWriter> writers_;
};

}  // namespace

void run_founding(World& world, const RunOptions& options, FoundingReport& report) {
  FoundingWorld(world, options, report).run(options.duration);
}

void run_founding_world(World& world, const RunOptions& options) {
  FoundingReport report;
  run_founding(world, options, report);
}

}  // namespace conclave::sim
